// Shared by the tests of records.
#pragma once

#include <fstream>
#include <optional>
#include <penstock/formats.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "tests/runtime/stream_support.hpp"
#include "tests/runtime/temp_folder.hpp"
#include "tests/support/storage.hpp"

namespace penstock::testing {

using ::testing::HasSubstr;
using Cells = std::vector<std::string>;

struct Order {
  int id = 0;
  std::string item;
  std::optional<double> unit_price;
};

class FormatsCase : public ::testing::Test {
 protected:
  FormatsCase() {
    set_log_handler([this](LogLevel, std::string_view text) { logged += std::string(text) + "\n"; });
  }
  ~FormatsCase() override { set_log_handler({}); }

  // Notes the records as JSON, the messages of bad records, and their texts.
  template <class T>
  void watch(const Source<T>& source) {
    records = bad = texts = {};
    source.sink([this](const T& record) { records.push_back(to_json(record)); });
    const Stream<Failure> errors;
    errors.sink([this](const Failure& failure) {
      bad.push_back(without_subject(failure.message()));
      texts.push_back(std::any_cast<std::string>(failure.element));
    });
    source.on_error(ErrorPolicy::dead_letter(errors));
  }

  // Returns the records, or the error that has stopped the source.
  template <class T>
  Cells read(const Source<T>& source) {
    watch(source);
    source.start();
    try {
      source.drain();
    } catch (const Error& error) {
      return {without_subject(error.what())};
    }
    return records;
  }

  template <class T = Order>
  Cells csv(const std::string& text, FromCsvOptions options = {}) {
    folder.write("file", text);
    options.loop = loop;
    return read(from_csv<T>(path, options));
  }

  template <class T = Order>
  Cells jsonl(const std::string& text, FromJsonlOptions options = {}) {
    folder.write("file", text);
    options.loop = loop;
    return read(from_jsonl<T>(path, options));
  }

  // Returns the path for a source, in the storage that is tested.
  std::string stored(const std::string& name) const { return storage::input(folder.string(), folder / name); }
  std::string content() const { return (std::ostringstream() << std::ifstream(path).rdbuf()).str(); }
  static std::string without_subject(const std::string& message) { return message.substr(message.find("): ") + 3); }

  TempFolder folder;
  const std::string path = folder / "file";
  VirtualLoop loop;
  Cells records, bad, texts;
  std::string logged;
};

}  // namespace penstock::testing
