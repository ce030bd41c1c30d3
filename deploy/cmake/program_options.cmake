# The options that every file with Penstock's headers needs. The CMake targets and the files for pkg-config get them from here.

# Whether Asio 1.22 uses std::aligned_alloc depends on the headers that were included before it. So one file of a
# program could allocate memory that another file frees in a different way.
# With Clang, Asio needs ASIO_HAS_CO_AWAIT to use the coroutines of C++20.
set(penstock_asio_definitions ASIO_STANDALONE ASIO_SEPARATE_COMPILATION ASIO_DISABLE_STD_ALIGNED_ALLOC)
set(penstock_clang_definitions ASIO_HAS_CO_AWAIT)

# A class of absl::AnyInvocable has another layout without this option, which is the default of GCC, and of Clang from
# version 19 on. So a program of one compiler would corrupt its heap with the libraries of the other.
set(penstock_clang_options -fsized-deallocation)

# A task is identified by the build-id of its module. Meson does not understand CMake's prefix LINKER.
set(penstock_link_options -Wl,--build-id)
