// A function that needs the initialiser of its static library.
#pragma once

int factor_from_table();
