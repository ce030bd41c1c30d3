# A request server whose prices come from a shared library.
add_library(example_pricing SHARED pricing.cpp)
target_compile_features(example_pricing PUBLIC cxx_std_20)
target_compile_definitions(example_pricing PRIVATE CENTS_PER_PARCEL=490)

penstock_program(example_quotes server.cpp)
target_link_libraries(example_quotes PRIVATE penstock::penstock example_pricing)
