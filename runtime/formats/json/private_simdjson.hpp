// Includes the JSON parser simdjson so that it cannot clash with another version of simdjson in the user's program. The
// JSON reader includes this header instead of <simdjson.h>.
//
// Some libraries, such as the libparquet of pyarrow, export their own simdjson. If a program links two versions, the
// first replaces the functions of the second. So if simdjson is a shared library, Penstock does not link it, but loads
// it with dlopen() and keeps its symbols private. PENSTOCK_SHARED_SIMDJSON is then the path of that library. A macro
// renames the namespace, so that the inline code does not clash either.
#pragma once

#define SIMDJSON_EXCEPTIONS 0  // exceptions would refer to data in the library
#ifdef PENSTOCK_SHARED_SIMDJSON
#define simdjson penstock_simdjson
#endif
#include <simdjson.h>

namespace penstock::detail {

// Loads the library. Call it before using simdjson. Throws Unavailable.
void load_simdjson();

}  // namespace penstock::detail
