// The program `penstock` parses the dashboard's answers (http.cpp) with the HTTP parser that comes with RESTinio, the
// library of the dashboard's server. That is llhttp since RESTinio 0.7, and http-parser before. This file gives both
// one interface. They have the same callbacks, and a callback stops the parser by returning -1.
#pragma once

#if PENSTOCK_HAS_LLHTTP
#include <llhttp.h>
#else
#include <http_parser.h>
#endif

#include <cctype>
#include <cstddef>
#include <string>
#include <string_view>

namespace penstock::cli {

#if PENSTOCK_HAS_LLHTTP

using Parser = llhttp_t;
using Callbacks = llhttp_settings_t;

// `callbacks` must outlive the parser.
inline void expect_response(Parser& parser, const Callbacks& callbacks) {
  llhttp_init(&parser, HTTP_RESPONSE, &callbacks);
}

// Returns false if the bytes are not HTTP, or if a callback stopped the parser. Empty `bytes` mean the end of the
// input.
inline bool parse(Parser& parser, const Callbacks&, std::string_view bytes) {
  return (bytes.empty() ? llhttp_finish(&parser) : llhttp_execute(&parser, bytes.data(), bytes.size())) == HPE_OK;
}

// Returns "Bad Gateway" for 502.
inline std::string reason_of(unsigned status) {
  std::string name = "<unknown>";
  // llhttp_status_name() would abort for an unknown status.
#define PENSTOCK_NAME_STATUS(number, constant, text) \
  if (status == (number)) name = #text;
  HTTP_STATUS_MAP(PENSTOCK_NAME_STATUS)
#undef PENSTOCK_NAME_STATUS
  // This turns BAD_GATEWAY into Bad Gateway.
  for (std::size_t i = 1; i < name.size(); ++i) {
    if (name[i] == '_') name[i] = ' ';
    if (name[i - 1] != ' ') name[i] = static_cast<char>(std::tolower(static_cast<unsigned char>(name[i])));
  }
  return name;
}

#else

using Parser = http_parser;
using Callbacks = http_parser_settings;

inline void expect_response(Parser& parser, const Callbacks&) { http_parser_init(&parser, HTTP_RESPONSE); }

inline bool parse(Parser& parser, const Callbacks& callbacks, std::string_view bytes) {
  http_parser_execute(&parser, &callbacks, bytes.data(), bytes.size());
  return HTTP_PARSER_ERRNO(&parser) == HPE_OK;
}

inline std::string reason_of(unsigned status) { return http_status_str(static_cast<http_status>(status)); }

#endif

}  // namespace penstock::cli
