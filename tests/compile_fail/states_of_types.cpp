// expect: states_of() needs the types of the key and the state
#include <penstock/penstock.hpp>
// This line keeps the precompiled header first.
#include <penstock/key_states.hpp>

int main() { penstock::states_of(penstock::Stream<int>()); }
