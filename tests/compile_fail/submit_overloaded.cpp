// expect only: verloaded
#include <penstock/penstock.hpp>

#include <cmath>

int main() { penstock::Client().submit(std::sqrt, 2.0); }
