// Keeps the working directory and the environment that this process had when its workers first started. So a restarted
// worker reads the same files and settings as the others, whatever the program has changed since.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace penstock::worker {

// A copy of the environment and an open descriptor of the working directory. Neither changes after the construction.
class Surroundings {
 public:
  // Takes the working directory and the environment that this process has now.
  Surroundings();
  ~Surroundings();
  Surroundings(const Surroundings&) = delete;
  Surroundings& operator=(const Surroundings&) = delete;

  // Returns a descriptor of the directory, or -1 if this process may not enter it.
  int folder_fd() const;
  // Returns all variables, each as "NAME=VALUE".
  const std::vector<std::string>& variables() const { return variables_; }
  // Returns the value of a variable, or an empty text if it is not set.
  std::string_view value_of(std::string_view name) const;

 private:
  const int folder_fd_;
  std::vector<std::string> variables_;
};

}  // namespace penstock::worker
