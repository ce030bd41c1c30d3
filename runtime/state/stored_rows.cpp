// Encodes and decodes the entries of pages, and lets a restart visit the rows of a node with few pages in memory.
#include "runtime/state/stored_rows.hpp"

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "penstock/detail/tables/prefetch.hpp"

namespace penstock::detail {
namespace {

// This header precedes the value of each entry in a page.
struct EntryHead {
  std::uint32_t slot;
  std::uint32_t size;
  std::uint64_t turn;
};
static_assert(sizeof(EntryHead) == kEntryHeadBytes);

// A page whose rows visit_in_turn() has begun to visit. They are sorted by their turns.
struct OpenPage {
  std::uint64_t next_turn() const { return rows[next].turn; }

  std::string fetched;
  std::vector<LoadedRow> rows;
  std::size_t next = 0;
};

}  // namespace

void require_sound_pages(bool is_sound, const char* what) {
  if (!is_sound) throw DamagedPages(what);
}

[[gnu::flatten]] void add_page_entry(std::string& content, const LoadedRow& row) {
  const EntryHead head{static_cast<std::uint32_t>(row.key % kPageSlots), static_cast<std::uint32_t>(row.value.size()),
                       row.turn};
  content.append(reinterpret_cast<const char*>(&head), sizeof head).append(row.value);
}

[[gnu::flatten]] std::vector<LoadedRow> present_rows(std::uint64_t page, std::string_view content) {
  std::vector<LoadedRow> rows;
  rows.reserve(std::min<std::size_t>(kPageSlots, content.size() / sizeof(EntryHead)));
  for (EntryHead head{}; !content.empty(); content.remove_prefix(sizeof head + head.size)) {
    if (content.size() < sizeof head) throw DamagedPages("a page is incomplete");
    std::memcpy(&head, content.data(), sizeof head);
    if (head.slot >= kPageSlots || head.size > content.size() - sizeof head) throw DamagedPages("a page is incomplete");
    const LoadedRow row{page * kPageSlots + head.slot, head.turn, content.substr(sizeof head, head.size)};
    if (rows.size() < head.slot) rows.resize(head.slot);
    if (rows.size() == head.slot) {
      rows.push_back(row);
    } else {
      rows[head.slot] = row;
    }
  }
  std::erase_if(rows, [](const LoadedRow& row) { return row.turn == 0; });
  return rows;
}

// Adds the row to the figures of its page, and returns that page.
inline StoredRows::Page& StoredRows::count(const LoadedRow& row) {
  if (pages_.empty() || pages_.back().number != row.key / kPageSlots) pages_.push_back({row.key / kPageSlots});
  Page& page = pages_.back();
  page.first_turn = std::min(page.first_turn, row.turn);
  ++page.rows;
  ++size_;
  value_bytes_ += row.value.size();
  return page;
}

void StoredRows::add(const LoadedRow& row) { add_page_entry(count(row).content, row); }

void StoredRows::add_page(std::span<const LoadedRow> rows, std::string_view content) {
  for (const LoadedRow& row : rows) count(row);
  if (!rows.empty()) pages_.back().content = content;
}

std::span<const StoredRows::Page> StoredRows::pages_between(std::uint64_t from, std::uint64_t to) const {
  return {std::ranges::lower_bound(pages_, from / kPageSlots, {}, &Page::number),
          std::ranges::lower_bound(pages_, to / kPageSlots, {}, &Page::number)};
}

std::vector<LoadedRow> StoredRows::open(const Page& page, std::string& fetched) const {
  if (page.content.empty()) fetched = fetch_(page.number);
  std::vector<LoadedRow> rows = present_rows(page.number, page.content.empty() ? fetched : page.content);
  if (rows.size() != page.rows) throw UnreadablePage("the state has changed while it was read");
  return rows;
}

std::vector<LoadedRow> StoredRows::all() const {
  std::vector<LoadedRow> rows;
  rows.reserve(size_);
  for (const Page& page : pages_) {
    const std::vector<LoadedRow> present = present_rows(page.number, page.content);
    if (present.size() != page.rows) throw Error("the state was read without its rows");
    rows.insert(rows.end(), present.begin(), present.end());
  }
  return rows;
}

void StoredRows::visit_pages(std::uint64_t from, std::uint64_t to, VisitPage visit) const {
  std::string fetched;
  for (const Page& page : pages_between(from, to)) visit(open(page, fetched));
}

// Merges the pages like sorted lists. The rows of a queue fill one page after the other, so few pages are open at once.
void StoredRows::visit_in_turn(std::uint64_t from, std::uint64_t to, VisitPage opened, Visit visit) const {
  std::vector<const Page*> closed;
  for (const Page& page : pages_between(from, to)) closed.push_back(&page);
  std::ranges::stable_sort(closed, std::greater(), &Page::first_turn);
  // The open pages form a heap, whose front has the smallest turn.
  std::vector<std::unique_ptr<OpenPage>> heap;
  const auto is_later = [](const auto& a, const auto& b) { return a->next_turn() > b->next_turn(); };
  while (!closed.empty() || !heap.empty()) {
    if (heap.empty() || (!closed.empty() && closed.back()->first_turn < heap.front()->next_turn())) {
      OpenPage& page = *heap.emplace_back(std::make_unique<OpenPage>());
      page.rows = open(*closed.back(), page.fetched);
      closed.pop_back();
      opened(page.rows);
      if (!std::ranges::is_sorted(page.rows, {}, &LoadedRow::turn)) std::ranges::sort(page.rows, {}, &LoadedRow::turn);
      std::ranges::push_heap(heap, is_later);
      continue;
    }
    // Visit the rows of the earliest page until another page has an earlier one.
    std::ranges::pop_heap(heap, is_later);
    OpenPage& page = *heap.back();
    const std::uint64_t until = std::min(heap.size() > 1 ? heap.front()->next_turn() : UINT64_MAX,
                                         closed.empty() ? UINT64_MAX : closed.back()->first_turn);
    while (page.next < page.rows.size() && page.next_turn() <= until) visit(page.rows[page.next++]);
    // Other pages come before the next row of this one, so there is time to load it into the cache.
    if (page.next + 1 < page.rows.size()) {
      prefetch_line(page.rows[page.next].value.data());
      prefetch_line(page.rows[page.next].value.data() + page.rows[page.next].value.size());
      prefetch_line(&page.rows[page.next + 1]);
    }
    if (page.next == page.rows.size()) {
      heap.pop_back();
    } else {
      std::ranges::push_heap(heap, is_later);
    }
  }
}

}  // namespace penstock::detail
