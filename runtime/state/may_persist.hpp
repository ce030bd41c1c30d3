// Tells the runtime whether the program can call persist().
#pragma once

// The address of this function is null unless the program links persist() of the library penstock::persist.
extern "C" [[gnu::weak]] void penstock_may_persist();
