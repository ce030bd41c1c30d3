// Includes simdjson, apart from any other version of it in the program.
//
// Some libraries, such as the libparquet of pyarrow, export their own simdjson. If a program links two versions, the
// first replaces the functions of the second. So a shared simdjson is not linked, but loaded outside of the program's
// scope. Its inline code gets another namespace.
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
