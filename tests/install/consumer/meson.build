project('consumer', 'cpp', default_options: ['cpp_std=c++20'])
executable('main', 'main.cpp', dependencies: dependency('penstock'))
# Meson can also read the CMake package.
executable('local', 'local.cpp', dependencies: dependency('penstock', method: 'cmake', modules: ['penstock::runtime']))
