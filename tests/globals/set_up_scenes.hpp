#pragma once

#include <penstock/penstock.hpp>
#include <string>

// Does nothing if the name is that of another scene.
void run_scene_with_set_ups(const penstock::Client& client, const std::string& name);
