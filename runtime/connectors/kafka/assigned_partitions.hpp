// Tells the event_time() nodes after a source which partitions its consumer reads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/time/partitions.hpp"

namespace penstock::kafka {

// Use it on the loop's thread. It does nothing unless the list is wanted when it is created.
class AssignedPartitions {
 public:
  explicit AssignedPartitions(const std::shared_ptr<detail::Partitions>& list)
      : list_(list->is_wanted() ? list : nullptr) {
    await_assignment();
  }
  ~AssignedPartitions() {
    assignment_done();
    for (const auto& [key, partition] : all_) list_->remove(partition.id);
  }
  AssignedPartitions(const AssignedPartitions&) = delete;
  AssignedPartitions& operator=(const AssignedPartitions&) = delete;

  bool is_wanted() const { return list_ != nullptr; }

  // In between, a placeholder keeps other sources from moving the watermark.
  void await_assignment() {
    if (list_ && placeholder_ == 0) placeholder_ = list_->add("not assigned yet");
  }
  void assignment_done() {
    if (placeholder_ != 0) list_->remove(std::exchange(placeholder_, 0));
  }

  void assign(const std::string& topic, std::int32_t number) {
    if (list_ && !all_.contains({number, topic}))
      all_[{number, topic}].id = list_->add(topic + " [" + std::to_string(number) + "]");
  }
  void revoke(const std::string& topic, std::int32_t number) {
    if (const auto revoked = all_.extract({number, topic})) list_->remove(revoked.mapped().id);
  }
  // For a message, or for the end of a partition. Returns its id, or 0.
  std::uint64_t note(const std::string& topic, std::int32_t number, bool is_caught_up) {
    const auto found = list_ ? all_.find({number, topic}) : all_.end();
    if (found == all_.end()) return 0;
    Assigned& partition = found->second;
    if (std::exchange(partition.is_caught_up, is_caught_up) != is_caught_up)
      list_->set_caught_up(partition.id, is_caught_up);
    return partition.id;
  }

 private:
  struct Assigned {
    std::uint64_t id = 0;
    bool is_caught_up = false;
  };

  const std::shared_ptr<detail::Partitions> list_;
  std::uint64_t placeholder_ = 0;
  std::map<std::pair<std::int32_t, std::string>, Assigned> all_;
};

}  // namespace penstock::kafka
