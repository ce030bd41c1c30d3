#include "penstock/sources/from_textfile.hpp"

#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/sources/file_source.hpp"
#include "runtime/sources/line_reader.hpp"

namespace penstock {
namespace {

std::unique_ptr<detail::FileParser> line_reader_from(Decoder& in) {
  std::string subject;
  std::optional<std::string> delimiter;
  std::size_t max_line_bytes = 0;
  if (!in.read(subject) || !in.read(delimiter) || !in.read(max_line_bytes)) return nullptr;
  return std::make_unique<detail::LineReader>(detail::LineFormat{subject, delimiter, max_line_bytes});
}

}  // namespace

Source<std::string> from_textfile(const std::string& path, FromTextfileOptions options) {
  detail::FileSetup setup{"from_textfile",       path,        {}, options.tail, options.from_end,
                          options.poll_interval, options.loop};
  detail::LineFormat format{setup.subject(), std::nullopt, options.max_line_bytes};
  if (!options.delimiter.is_default()) format.delimiter = static_cast<const std::string&>(options.delimiter);
  setup.may_stay_compressed = format.delimiter.has_value();
  setup.make_parser = [format] { return std::make_unique<detail::LineReader>(format); };
  setup.describe = [format](std::string& out) {
    encode(std::tuple(format.subject, format.delimiter, std::size_t{format.max_line_bytes}), out);
  };
  setup.parser_from = &line_reader_from;
  return detail::make_file_source<std::string>(std::move(setup));
}

}  // namespace penstock
