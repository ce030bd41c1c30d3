// The node of session().
#pragma once

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "penstock/detail/time/grid.hpp"
#include "penstock/detail/time/window_node.hpp"

namespace penstock::detail {

template <class T, class Key, class F>
class SessionNode : public EventWindowNode<SessionNode<T, Key, F>, T, Key, F> {
  using Base = EventWindowNode<SessionNode, T, Key, F>;
  using K = typename Base::K;

 public:
  SessionNode(const NodeContext& context, const Gap& gap, Key key, F fold)
      : Base(context, "session", gap.options.allowed_lateness, gap.options.max_windows, std::move(key),
             std::move(fold)),
        gap_(gap.length) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    const EventNanos time = required_time(*this, delivery);
    const EventNanos watermark = this->figures_.watermark();
    if (time_plus(time, this->lateness_) < watermark || watermark == kEndOfTime)
      return this->late_.template take<T>(*this, std::forward<U>(value), watermark, delivery);
    Session& session =
        add(detail::invoke(this->key_, std::as_const(value)), this->fold_.input(value, time), time, delivery);
    DueResults<typename Base::Out> due;
    const bool is_due = session.end <= watermark;
    file(session, is_due ? emitted_ : open_);
    if (is_due) this->add_result(due, session.start, session.end, *session.key, session.window, delivery);
    due.push(*this, delivery);
  }

  void close_until(EventNanos watermark, Delivery& delivery) {
    std::vector<Session*> order;
    while (!open_.empty() && open_.begin()->first <= watermark)
      file(*order.emplace_back(open_.begin()->second), emitted_);
    std::sort(order.begin(), order.end(), [](const Session* a, const Session* b) {
      return a->end != b->end ? a->end < b->end : Base::comes_first(*a->key, a->window, *b->key, b->window);
    });
    DueResults<typename Base::Out> due;
    for (Session* const session : order)
      this->add_result(due, session->start, session->end, *session->key, session->window, delivery);
    while (!emitted_.empty() && this->is_dropped(emitted_.begin()->first)) drop(*emitted_.begin()->second);
    due.push(*this, delivery);
  }

  void saves(SavedState& saved) override {
    saved.setting("gap in ns", gap_);
    const auto windows = this->begin_saving(saved);
    const auto write = [&](void* entry, const void*) {
      Session& session = *static_cast<Session*>(entry);
      windows.write(*session.key, session.window);
      saved.numbers(session.start, session.end);
    };
    saved.rows(this->rows_, this->figures_.open(), write, [&] {
      auto& [key, sessions] = *keys_.try_emplace(windows.keys.read()).first;
      Session loaded{&key, 0, 0, windows.read()};
      saved.numbers(loaded.start, loaded.end);
      saved.require(loaded.start < loaded.end);
      const auto [entry, is_new] = sessions.emplace(loaded.start, std::move(loaded));
      if (!is_new) throw Error("the upgrade gives two sessions the same key");
      this->figures_.set_open(this->figures_.open() + 1);
      file(entry->second, entry->second.end <= this->figures_.watermark() ? emitted_ : open_);
    });
  }

 private:
  struct Session;
  using ByEnd = std::multimap<EventNanos, Session*>;
  struct Session {
    const K* key;
    EventNanos start;
    EventNanos end;
    typename Base::Window window;
    ByEnd* list = nullptr;
    typename ByEnd::iterator entry = {};
  };
  using ByStart = std::map<EventNanos, Session>;

  // Sessions are at least one gap long, so an element overlaps at most two.
  Session& add(const K& key, const typename F::Input& input, EventNanos time, const Delivery& delivery) {
    const EventNanos end = time_plus(time, gap_);
    const auto known = keys_.find(checked_key(key));
    if (known == keys_.end()) return begin(key, input, time, delivery);
    ByStart& sessions = known->second;
    auto first = sessions.upper_bound(time);
    if (first != sessions.begin() && std::prev(first)->second.end > time) --first;
    if (first == sessions.end() || first->first >= end) return begin(key, input, time, delivery);
    Session& session = first->second;
    this->add_to(session.window, input, delivery);
    if (const auto second = std::next(first); second != sessions.end() && second->first < end)
      merge(session, second->second);
    session.end = std::max(session.end, end);
    if (time < session.start) {
      auto moved = sessions.extract(first);
      moved.key() = session.start = time;
      sessions.insert(std::move(moved));
    }
    return session;
  }

  Session& begin(const K& key, const typename F::Input& input, EventNanos time, const Delivery& delivery) {
    this->require_room(1);
    auto window = this->new_window(input, delivery);
    auto& [own_key, sessions] = *keys_.try_emplace(key).first;
    this->figures_.set_open(this->figures_.open() + 1);
    return sessions.emplace(time, Session{&own_key, time, time_plus(time, gap_), std::move(window)}).first->second;
  }

  void merge(Session& older, Session& newer) {
    this->fold_.merge(older.window.state, newer.window.state);
    older.window.token = Token::join(std::move(older.window.token), std::move(newer.window.token));
    older.window.results = std::max(older.window.results, newer.window.results);
    older.end = newer.end;
    drop(newer);
  }

  void file(Session& session, ByEnd& list) {
    if (session.list != nullptr) session.list->erase(session.entry);
    session.entry = list.emplace_hint(list.end(), session.end, &session);
    session.list = &list;
    this->rows_.touch(session.window.row, &session);
  }

  // The tokens are released last, because their callbacks may emit.
  void drop(Session& session) {
    this->rows_.erase(session.window.row);
    session.list->erase(session.entry);
    const auto owner = keys_.find(*session.key);
    const auto dropped = owner->second.extract(session.start);
    if (owner->second.empty()) keys_.erase(owner);
    this->figures_.set_open(this->figures_.open() - 1);
  }

  const std::int64_t gap_;
  KeyMap<K, ByStart> keys_;
  ByEnd open_;
  ByEnd emitted_;  // kept for the allowed lateness
};

}  // namespace penstock::detail
