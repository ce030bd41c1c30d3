// The user of `penstock peek` or `penstock profile` names a stream, but the dashboard's API needs its id. This file
// finds that stream in the dashboard's overview, and explains to the user if none or several match.
#pragma once

#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>

namespace penstock::cli {

// Returns the running stream of /api/v2/overview that has this name or id. If only one runs, the name may be empty.
// Throws std::runtime_error with a text for the user.
inline nlohmann::json choose_stream(const nlohmann::json& overview, const std::string& name) {
  nlohmann::json found = nlohmann::json::array();
  std::string ids;
  for (const nlohmann::json& stream : overview.at("streams")) {
    if (stream.at("id") == name) return stream;
    if (!name.empty() && stream.at("name") != name) continue;
    found.push_back(stream);
    ids += (ids.empty() ? "" : ", ") + stream.at("id").get<std::string>() + " (" +
           stream.at("name").get<std::string>() + " of " + stream.at("client").at("name").get<std::string>() + ")";
  }
  if (found.size() == 1) return found.front();
  if (!found.empty()) throw std::runtime_error("several streams match. Name one by its id: " + ids);
  throw std::runtime_error("no stream " + (name.empty() ? "" : "'" + name + "' ") +
                           "is running. Run `penstock streams` to list the streams");
}

}  // namespace penstock::cli
