// Tells the runtime whether the program can call persist().
#pragma once

// Null unless the program links that function of penstock::persist.
extern "C" [[gnu::weak]] void penstock_may_persist();
