// The functions of profiled.cpp. They are optimised, and have no frame pointers. Each returns its argument, or throws.
#pragma once

// Spends 70 % of its time in slow_helper(), and the rest in a lambda.
int score(int element);
// Spends its time in the clock of the kernel's own library.
int watch_clock(int element);
int ask_server(int element);
int reset_handlers(int element);
// Does everything that a profiler could disturb.
int be_difficult(int element);
// Handles SIGPROF and the signal that the profiler prefers. be_difficult() throws if one of them arrives.
void handle_signals();
