#include "proto/globals/values.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <new>
#include <utility>

#include "proto/globals/containers.hpp"

namespace penstock::proto_globals {
namespace {

using Block = v1::GlobalBlock;
using Part = v1::GlobalBlock::Part;

// Returns the offsets of the bytes that the worker does not keep.
std::vector<Range> sent_ranges(const Block& block) {
  std::vector<Range> ranges;
  Word at = 0;
  for (int i = 0; i + 1 < block.kept_size(); i += 2) {
    if (at < block.kept(i)) ranges.push_back({at, block.kept(i)});
    at = block.kept(i + 1);
  }
  ranges.push_back({at, block.bytes().size()});
  return ranges;
}

Word allocate(const Block& block) {
  constexpr Word kAlignment = 64;
  if (!block.is_aligned() || !has_plain_allocator()) return address_of(::operator new(block.capacity()));
  void* const memory = std::aligned_alloc(kAlignment, (block.capacity() + kAlignment - 1) & -kAlignment);
  if (memory == nullptr) throw std::bad_alloc();
  return address_of(memory);
}

}  // namespace

bool is_sound(const Block& block) {
  const Word size = block.bytes().size();
  return std::ranges::is_sorted(block.kept()) && (block.kept().empty() || *block.kept().rbegin() <= size) &&
         std::ranges::all_of(block.parts(), [size](const Part& part) {
           return part.offset() < size && size_of(part.kind()) <= size - part.offset() &&
                  part.block().bytes().size() <= part.block().capacity() && is_sound(part.block());
         });
}

bool has_value(Word address, const Block& block) {
  std::optional<std::string> own = try_to_read(address, block.bytes().size());
  if (!own) return false;
  for (const Part& part : block.parts()) {
    const Word at = part.offset();
    const Word first = number_in(*own, at);
    const Word second = number_in(*own, at + kWord);
    const bool is_short = part.kind() == Part::SHORT_STRING;
    if (part.kind() == Part::BITS) return false;
    if (part.kind() == Part::VECTOR && second - first != part.block().bytes().size()) return false;
    if ((is_short || part.kind() == Part::STRING) && second != number_in(block.bytes(), at + kWord)) return false;
    const bool has_text = !is_short || try_to_read(first, second) == block.bytes().substr(at + 2 * kWord, second);
    if (!has_text || !has_value(first, part.block())) return false;
    own->replace(at, size_of(part.kind()), block.bytes(), at, size_of(part.kind()));
  }
  return std::ranges::all_of(sent_ranges(block), [&](Range range) {
    return own->compare(range.begin, range.end - range.begin, block.bytes(), range.begin, range.end - range.begin) == 0;
  });
}

std::vector<WrittenValue::Allocated> WrittenValue::fill(Word address, const Block& block, std::vector<Allocated> old,
                                                        bool frees) {
  for (const Range range : sent_ranges(block)) {
    copy_bytes(pointer_to(address + range.begin), block.bytes().data() + range.begin, range.end - range.begin);
  }
  std::vector<Allocated> blocks;
  for (const Part& part : block.parts()) {
    const Word at = address + part.offset();
    Allocated own{at, at + 2 * kWord, part.block().capacity(), {}};
    if (part.kind() != Part::SHORT_STRING) {
      const auto same = std::ranges::lower_bound(old, at, {}, &Allocated::pointer);
      const bool fits = same != old.end() && same->pointer == at && same->capacity == own.capacity;
      own.block = fits ? std::exchange(same->block, 0) : allocate(part.block());
      own.parts =
          fill(own.block, part.block(), fits ? std::exchange(same->parts, {}) : std::vector<Allocated>(), frees);
    }
    std::array<Word, 5> words{own.block, own.block + part.block().bytes().size(), own.block + own.capacity};
    if (part.kind() == Part::BITS)
      words = {own.block, 0, own.block + number_at(at + 2 * kWord), number_at(at + 3 * kWord), words[2]};
    copy_bytes(pointer_to(at), words.data(),
               part.kind() == Part::VECTOR || part.kind() == Part::BITS ? size_of(part.kind()) : kWord);
    if (part.kind() != Part::SHORT_STRING) blocks.push_back(std::move(own));
  }
  if (frees) free_all(old);
  return blocks;
}

// A task may have freed a block itself, and then nothing points to it.
void WrittenValue::drop_detached(std::vector<Allocated>& blocks) {
  std::erase_if(blocks, [](const Allocated& each) { return number_at(each.pointer) != each.block; });
  for (Allocated& each : blocks) drop_detached(each.parts);
}

void WrittenValue::free_all(const std::vector<Allocated>& blocks) {
  for (const Allocated& each : blocks) {
    free_all(each.parts);
    ::operator delete(pointer_to(each.block));
  }
}

void WrittenValue::write(Word address, const Block& block, bool frees) {
  drop_detached(blocks_);
  std::vector<Allocated> old = std::exchange(blocks_, {});
  undo(/*frees=*/false);
  own_bytes_ = bytes_at(address, block.bytes().size());
  written_ = sent_ranges(block);
  address_ = address;
  blocks_ = fill(address, block, std::move(old), frees);
}

void WrittenValue::undo(bool frees) {
  if (frees) {
    drop_detached(blocks_);
    free_all(blocks_);
  }
  for (const Range range : written_) {
    copy_bytes(pointer_to(address_ + range.begin), own_bytes_.data() + range.begin, range.end - range.begin);
  }
  *this = {};
}

}  // namespace penstock::proto_globals
