// Lists objects with ListObjectsV2, one page at a time.
#include <bit>

#include "absl/strings/numbers.h"
#include "runtime/s3/service.hpp"
#include "runtime/s3/settings.hpp"
#include "runtime/s3/store.hpp"

namespace penstock::detail::s3 {
namespace {

struct ListingPage {
  std::vector<ObjectInfo> objects;
  std::string next_token;  // It is empty on the last page.
};

ListingPage parse_page(const Answer& answer, const std::string& bucket) {
  const pugi::xml_node result = answer.result("ListBucketResult");
  // Some servers ignore the request to encode the keys.
  const bool is_encoded = std::string_view(result.child_value("EncodingType")) == "url";
  const auto path_of = [&](const std::string& key) {
    if (key.empty()) refuse_answer("lists an object without a key");
    return std::string(kObjectScheme) + bucket + "/" + (is_encoded ? percent_decoded(key) : key);
  };

  ListingPage page;
  for (const pugi::xml_node entry : result.children("Contents")) {
    ObjectInfo& object = page.objects.emplace_back();
    object.path = path_of(entry.child_value("Key"));
    object.etag = unquoted_etag(entry.child_value("ETag"));
    object.modified = iso_seconds(entry.child_value("LastModified")).value_or(0);
    const bool is_complete = absl::SimpleAtoi(entry.child_value("Size"), &object.size) && !object.etag.empty();
    if (!is_complete && !object.path.ends_with('/')) refuse_answer("lists an object without a size or an ETag");
  }
  for (const pugi::xml_node entry : result.children("CommonPrefixes")) {
    for (const pugi::xml_node folder : entry.children("Prefix"))
      page.objects.push_back({path_of(folder.child_value())});
  }
  const std::string token = result.child_value("NextContinuationToken");
  if (result.child("IsTruncated").text().as_bool(!token.empty())) {
    if (token.empty()) throw Error("the listing is truncated, but has no token. The server must support ListObjectsV2");
    page.next_token = token;
  }
  return page;
}

}  // namespace

void Store::list(const std::string& prefix, Depth depth, absl::FunctionRef<bool(ObjectInfo)> visit,
                 const std::stop_token& stop) {
  const ObjectName name(prefix);
  Call call{.action = "list", .permission = "s3:ListBucket", .path = prefix, .is_for_bucket = true};
  call.query = {{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", name.key}};
  if (depth == Depth::kOneLevel) call.query["delimiter"] = "/";
  std::string token;
  std::string landmark;  // This is the token of page 1, 2, 4, 8 and so on, which reveals a cycle of any length.
  for (std::uint64_t number = 1;; ++number) {
    ListingPage page;
    perform(call, stop, [&](const Answer& answer) {
      if (answer.has_failed()) return false;
      page = parse_page(answer, name.bucket);
      if (number > 1 && (page.next_token == token || page.next_token == landmark)) {
        throw Error("the server repeats a page of the listing. Check whether it or a proxy ignores continuation-token");
      }
      return true;
    });
    for (ObjectInfo& object : page.objects) {
      if (object.path.starts_with(prefix) && !visit(std::move(object))) return;
    }
    if (page.next_token.empty()) return;
    call.query["continuation-token"] = token = page.next_token;
    if (std::has_single_bit(number)) landmark = token;
  }
}

}  // namespace penstock::detail::s3
