// expect: PENSTOCK_CLASS cannot list a bit-field or a packed member
#include <penstock/codec.hpp>

class Flags {
  PENSTOCK_CLASS(Flags, mode_);
  unsigned mode_ : 3 = 0;
};
