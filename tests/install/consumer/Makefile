# Builds the programs of this folder with pkg-config instead of CMake. Run it in an empty folder: make -f PATH/Makefile
VPATH := $(dir $(lastword $(MAKEFILE_LIST)))
CXXFLAGS += -std=c++20

main: PACKAGES = penstock
host: PACKAGES = penstock-plugin-host
formats: PACKAGES = penstock-formats

%: %.cpp
	$(CXX) $(CXXFLAGS) -o $@ $< $(shell pkg-config --cflags --libs $(PACKAGES))

libtasks.so: tasks.cpp
	$(CXX) $(CXXFLAGS) -shared -fPIC -o $@ $< $(shell pkg-config --cflags --libs penstock-plugin)
