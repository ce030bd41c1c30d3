// gRPC's headers use absl::Mutex. Without NDEBUG, its destructor calls a function that a release build of Abseil does
// not contain, because it is empty there. This file adds it. CMake compiles the file only for such an Abseil.
#undef NDEBUG
#include <absl/synchronization/mutex.h>

#if !defined(ABSL_LTS_RELEASE_VERSION) || ABSL_LTS_RELEASE_VERSION >= 20240116
void absl::Mutex::Dtor() {}
#endif
