// The node of from_textfile(), from_csv() and from_jsonl(). It reads bytes, and a FileParser makes elements of them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "penstock/detail/sources/coroutine_source.hpp"
#include "penstock/source.hpp"

namespace penstock::detail {

class BlockRoute;
class FileParser;
struct Found;

struct FileSetup {
  const char* kind;
  std::string path;
  std::function<std::unique_ptr<FileParser>()> make_parser;  // for each file
  bool tail = false;
  bool from_end = false;
  Interval poll_interval = {};
  LoopRef loop = {};
  // For records: no policy skips the errors of a whole file, and the path may lead to any pipe or device.
  bool has_records = false;
  bool may_stay_compressed = false;        // in a program that cannot decompress it
  void (*renew)(void* element) = nullptr;  // replaces it with a fresh one
  // For a worker: describe() encodes the arguments, and parser_from() makes a parser of them or returns null.
  std::function<void(std::string& out)> describe = {};
  std::unique_ptr<FileParser> (*parser_from)(Decoder& in) = nullptr;
  std::function<std::shared_ptr<BlockRoute>()> find_route = {};  // the source sets it: see BlockTaker

  // The start of error messages, such as "from_csv('a.csv')".
  std::string subject() const { return std::string(kind) + "('" + path + "')"; }
};

class FileSource : public CoroutineNode {
 public:
  // Throws Error for invalid options.
  FileSource(const NodeContext& context, FileSetup setup);
  ~FileSource() override;

  void start_source() override;
  void saves(SavedState& saved) override;

 private:
  class Input;
  using Next = absl::FunctionRef<Found(void* element)>;

  // Returns the element for the parser to fill, and passes it on.
  virtual void* fresh_element() = 0;
  virtual void push_element(Delivery& delivery) = 0;

  asio::awaitable<void> run_body() override;
  asio::awaitable<void> emit_all(Next next);
  std::shared_ptr<BlockRoute> find_route(const FileSetup& setup);

  const std::shared_ptr<Input> input_;
  std::optional<std::uint64_t> route_shape_;
  std::shared_ptr<BlockRoute> route_;  // as of that shape_version()
};

template <class T>
class FileNode final : public FileSource, public Outlet<T> {
 public:
  using FileSource::FileSource;
  NodeBase& node() override { return *this; }

 private:
  void* fresh_element() override { return &element_.emplace(); }
  void push_element(Delivery& delivery) override { this->push_down(std::move(*element_), delivery); }
  OutletBase& outlet() override { return *this; }
  void on_close() override { interrupt(Flight(graph())); }

  std::optional<T> element_;
};

template <class T>
Source<T> make_file_source(FileSetup setup) {
  setup.renew = [](void* element) {
    T fresh = T();
    std::destroy_at(static_cast<T*>(element));
    std::construct_at(static_cast<T*>(element), std::move(fresh));
  };
  auto context = NodeContext::fresh();
  GraphHold hold(context.graph);
  auto& node = make_node<FileNode<T>>(std::move(context), std::move(setup));
  return {Stream<T>(std::move(hold), &node), &node};
}

// The error of one record. Its dead letter has the record's text as the element.
class BadRecord : public Error {
 public:
  BadRecord(const std::string& message, std::string record) : Error(message), record_(std::move(record)) {}
  // The whole row or line.
  const std::string& record() const { return record_; }

 private:
  std::string record_;
};

}  // namespace penstock::detail
