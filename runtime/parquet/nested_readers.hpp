// The readers with which from_parquet() fills members that contain other values: optionals, structs, lists and maps.
// Each of them handles only its own level, and calls further ColumnReaders for the values inside. For example, a
// std::vector<std::optional<int>> gets a ListColumnReader, which has an OptionalColumnReader, which has a reader of
// integers. read_plan.cpp builds these trees. In all readers, `to` is the address of the value to fill, and `shape`
// describes its type.
#pragma once

#include <arrow/type.h>
#include <arrow/type_traits.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/parquet/column_reader.hpp"

namespace penstock::detail {

// Reads a column that has only nulls, whatever its type is.
class NullColumnReader final : public ColumnReader {
  void bind_values(const arrow::ArrayData& /*array*/) override {}
  void read_value(std::int64_t /*index*/, void* to) override { read_null(to); }
};

// Fills a std::optional with another reader, or leaves it empty for a value such as "N/A". ColumnReader::read() has
// already handled null.
class OptionalColumnReader final : public ColumnReader {
 public:
  explicit OptionalColumnReader(std::unique_ptr<ColumnReader> item) : item_(std::move(item)) {}

 private:
  void bind_values(const arrow::ArrayData& array) override { item_->bind(array); }
  void read_value(std::int64_t index, void* to) override {
    if (item_->is_nothing(index)) return shape->clear(to);
    // add() makes a new item in the optional or container, and lets the lambda fill it.
    shape->add(to, [&](void*, void* item) { item_->read_value(index, item); });
  }

  const std::unique_ptr<ColumnReader> item_;
};

// Reads a struct or a whole row, with one reader for each member that has a column.
class StructColumnReader final : public ColumnReader {
 public:
  struct Member {
    std::size_t child;  // the index among the array's children, which are only the columns that are read
    // This is the offset of the member in its struct, in bytes.
    std::ptrdiff_t offset;
    std::unique_ptr<ColumnReader> reader;
  };
  std::vector<Member> members;
  std::vector<std::function<void(char* to)>> constants;  // set the members that have no column

 private:
  void bind_values(const arrow::ArrayData& array) override {
    for (const Member& member : members) member.reader->bind(*array.child_data.at(member.child));
  }
  void read_value(std::int64_t index, void* to) override {
    for (const Member& member : members) member.reader->read(index, static_cast<char*>(to) + member.offset);
    for (const auto& set : constants) set(static_cast<char*>(to));
  }
  // Fills one member of all records before the next member. If a reader stops early, the batch ends there for all.
  std::size_t read_values(std::int64_t index, RecordSpan records) override {
    for (const Member& member : members) records.count = member.reader->read_rows(index, records.member(member.offset));
    for (const auto& set : constants) {
      for (std::size_t i = 0; i < records.count; ++i) set(records[i]);
    }
    return records.count;
  }
};

// Reads lists and maps into containers, arrays and maps. Only a map has a reader for keys.
class ListColumnReader final : public ColumnReader {
 public:
  ListColumnReader(std::unique_ptr<ColumnReader> key, std::unique_ptr<ColumnReader> item)
      : key_(std::move(key)), item_(std::move(item)) {}

 private:
  void bind_values(const arrow::ArrayData& array) override {
    array_ = &array;
    type_ = &storage_of(*array.type);
    const arrow::ArrayData& items = *array.child_data.at(0);
    if (key_) key_->bind(*items.child_data.at(0));
    item_->bind(key_ ? *items.child_data.at(1) : items);
  }

  // Returns the index of the first item of a list, and its number of items.
  std::pair<std::int64_t, std::int64_t> items_at(std::int64_t index) const {
    const arrow::Type::type id = type_->id();
    if (id == arrow::Type::FIXED_SIZE_LIST) {
      const std::int64_t size = static_cast<const arrow::FixedSizeListType*>(type_)->list_size();
      return {index * size, size};
    }
    // Buffer 1 has the offsets of the lists. A list view also has their sizes, in buffer 2.
    const auto number = [&](int buffer, std::int64_t at) -> std::int64_t {
      const bool is_large = id == arrow::Type::LARGE_LIST || id == arrow::Type::LARGE_LIST_VIEW;
      return is_large ? array_->GetValues<std::int64_t>(buffer, 0)[at] : array_->GetValues<std::int32_t>(buffer, 0)[at];
    };
    const std::int64_t first = number(1, index);
    return {first, arrow::is_list_view(id) ? number(2, index) : number(1, index + 1) - first};
  }

  void read_value(std::int64_t index, void* to) override {
    const auto [first, count] = items_at(index);
    if (shape->kind == Shape::Kind::kArray) {
      if (count != shape->count)
        refuse("a list of " + std::to_string(count) + " items",
               "does not fit into an array of " + std::to_string(shape->count));
      for (std::int64_t i = 0; i < count; ++i)
        item_->read(first + i, static_cast<char*>(to) + static_cast<std::size_t>(i) * shape->size);
      return;
    }
    shape->clear(to);
    // The keys and values of a map are children of an array of structs, which has an offset of its own.
    const std::int64_t begin = first + (key_ ? array_->child_data[0]->offset : 0);
    for (std::int64_t at = begin; at < begin + count; ++at) {
      shape->add(to, [&](void* key, void* item) {
        if (key_) key_->read(at, key);
        item_->read(at, item);
      });
    }
  }

  const std::unique_ptr<ColumnReader> key_;
  const std::unique_ptr<ColumnReader> item_;
  const arrow::ArrayData* array_ = nullptr;
  const arrow::DataType* type_ = nullptr;
};

}  // namespace penstock::detail
