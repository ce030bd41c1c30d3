// expect: If you cannot edit the type, specialise penstock::Codec for it.
#include <mutex>
#include <penstock/codec.hpp>

int main() {
  std::mutex foreign;
  (void)penstock::decode("", foreign);
}
