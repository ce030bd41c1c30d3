#include "client/streams/key_order.hpp"

#include <utility>

namespace penstock::detail {

KeyOrder::Links KeyOrder::add(const Ticket& ticket, std::uint64_t key, std::uint64_t first) {
  const auto links = std::make_shared<std::vector<Link>>(ticket.size());
  for (std::size_t i = 0; i < links->size(); ++i) {
    Link& link = (*links)[i];
    link.key = links->size() == 1 ? key : ticket.origin(i).key;
    link.number = first + i;
    Link* const before = std::exchange(last_[link.key], &link);
    link.waits = before != nullptr;
    if (link.waits) before->next = &link;
  }
  return {links, *links};
}

std::size_t KeyOrder::leave(std::span<Link> links, std::vector<std::uint64_t>& freed) {
  std::size_t left = 0;
  for (Link& link : links) {
    if (link.waits) continue;
    ++left;
    if (std::exchange(link.has_left, true)) continue;
    if (link.next == nullptr) {
      last_.erase(link.key);
      continue;
    }
    link.next->waits = false;
    if (link.next->number > links.back().number) freed.push_back(link.next->number);
  }
  return left;
}

}  // namespace penstock::detail
