"""Lets Conan 2 build and package Penstock with the libraries of Debian or Ubuntu. No remote is needed:

    conan create . --build=missing
    conan create . --build=missing -o "&:cluster=False"    only local streams, without gRPC
    conan create . --build=missing -o "&:s3=True"          also penstock::s3

A program then needs self.requires("penstock/VERSION") and find_package(penstock).
"""

import re
from pathlib import Path

from conan import ConanFile
from conan.tools.cmake import CMake, CMakeToolchain, cmake_layout
from conan.tools.files import copy, load
from conan.tools.system.package_manager import Apt


class Penstock(ConanFile):
    name = "penstock"
    description = "Time-aware streams whose heavy functions run on a cluster"
    license = "Apache-2.0"
    settings = "os", "compiler", "build_type", "arch"
    options = {"cluster": [True, False], "connectors": [True, False], "s3": [True, False]}
    default_options = {"cluster": True, "connectors": False, "s3": False}
    exports_sources = ("CMakeLists.txt", "LICENSE", "runtime/*", "proto/*", "client/*", "worker/*", "scheduler/*",
                       "deploy/cmake/*", "deploy/packages.txt")
    exports = "CMakeLists.txt", "deploy/packages.txt"

    def set_version(self):
        text = load(self, Path(self.recipe_folder) / "CMakeLists.txt")
        self.version = re.search(r"project\(penstock VERSION (\S+)", text)[1]

    def system_requirements(self):
        wanted = {"build" if self.options.cluster or self.options.connectors else "local"}
        if self.options.s3:
            wanted.add("s3")
        lines = load(self, Path(self.recipe_folder) / "deploy/packages.txt").splitlines()
        pairs = [line.split(": ") for line in lines if not line.startswith("#")]
        Apt(self).install([package for kinds, package in pairs if wanted & set(kinds.split())], update=True, check=True)

    def layout(self):
        cmake_layout(self)

    def generate(self):
        toolchain = CMakeToolchain(self)
        toolchain.cache_variables.update(
            PENSTOCK_BUILD_CLUSTER=bool(self.options.cluster), PENSTOCK_BUILD_CONNECTORS=bool(self.options.connectors),
            PENSTOCK_BUILD_S3=bool(self.options.s3),
            PENSTOCK_BUILD_TESTS=False, PENSTOCK_BUILD_EXAMPLES=False, PENSTOCK_BUILD_BENCHMARKS=False)
        toolchain.generate()

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self):
        copy(self, "LICENSE", self.source_folder, Path(self.package_folder) / "licenses")
        CMake(self).install()

    def package_info(self):
        # Programs use the same CMake package as without Conan.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/penstock"]
