// Includes fmt, without compiling its formatter again. Otherwise each file that logs compiles hundreds of functions
// which the shared library of fmt 9.1 already has. This is tested only with that version and with g++.
#pragma once

#include <spdlog/fmt/fmt.h>

#if FMT_VERSION == 90100 && defined(FMT_SHARED) && !defined(__clang__)
extern template void fmt::detail::vformat_to(buffer<char>&, string_view, basic_format_args<format_context>, locale_ref);
#endif
