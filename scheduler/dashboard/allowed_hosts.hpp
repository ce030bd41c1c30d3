// Protects a dashboard from foreign web pages, by checking the header field Host of each request.
//
// The owner of a web page can point the page's name at 127.0.0.1 (DNS rebinding). The browser then lets the page read a
// dashboard on this machine. But these requests still have the page's name as their Host, so the dashboard refuses the
// names that it does not know.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::scheduler {

// The set of host names that a dashboard accepts. It looks up the aliases of this machine at most once, when it first
// meets an unknown name. It is not thread-safe.
class AllowedHosts {
 public:
  // Allows every name.
  AllowedHosts() = default;
  // Allows numeric addresses, localhost, the names of this machine and `names`. The name "*" allows every name.
  // `option` names the setting with which a user can add a name, for the text of a refusal.
  AllowedHosts(const std::vector<std::string>& names, std::string option);

  // Returns whether the text is "*", or a host with an optional port.
  static bool is_valid(std::string_view name);

  // Returns whether a request may have this field Host. It ignores the port and the case. It allows an empty field,
  // because browsers never send one. The first unknown name may block while the system looks up the names of this
  // machine.
  bool allows(std::string_view field);

  const std::string& option() const { return option_; }

 private:
  void add_aliases_of(const std::string& name);

  std::set<std::string> names_{"*"};
  std::string option_;
  // The aliases of this machine have been looked up.
  bool has_aliases_ = false;
};

}  // namespace penstock::scheduler
