// expect: this type cannot be in a CSV or JSON record
#include <penstock/runtime.hpp>
// This line keeps the precompiled header first.
#include <penstock/formats.hpp>

struct Link {
  int id;
  Link* next;
};

int main() { penstock::parse_json<Link>("{}"); }
