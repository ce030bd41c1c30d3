#include "penstock/sources/from_textfile.hpp"

#include <memory>
#include <optional>
#include <utility>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/sources/line_reader.hpp"

namespace penstock {

Source<std::string> from_textfile(const std::string& path, FromTextfileOptions options) {
  detail::FileSetup setup{"from_textfile",       path,        {}, options.tail, options.from_end,
                          options.poll_interval, options.loop};
  detail::LineFormat format{setup.subject(), std::nullopt, options.max_line_bytes};
  if (!options.delimiter.is_default()) format.delimiter = static_cast<const std::string&>(options.delimiter);
  setup.may_stay_compressed = format.delimiter.has_value();
  setup.make_parser = [format] { return std::make_unique<detail::LineReader>(format); };
  return detail::make_file_source<std::string>(std::move(setup));
}

}  // namespace penstock
