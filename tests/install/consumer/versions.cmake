# Checks which versions a project may ask for, if PENSTOCK_VERSION is installed.
string(REGEX MATCH "^([0-9]+)\\.([0-9]+)" current ${PENSTOCK_VERSION})
math(EXPR next_minor "${CMAKE_MATCH_2} + 1")
set(next ${CMAKE_MATCH_1}.${next_minor})

find_package(penstock ${next} QUIET)
if(penstock_FOUND)
  message(FATAL_ERROR "Penstock ${PENSTOCK_VERSION} was accepted as version ${next}")
endif()
foreach(wanted 0.1 0.1.0 ${current})
  find_package(penstock ${wanted} REQUIRED COMPONENTS runtime)
endforeach()
