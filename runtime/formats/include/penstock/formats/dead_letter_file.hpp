// dead_letter_file(path): an error policy that writes each failed element as a line of a JSON Lines file.
//
// A line has the keys "time", "node", "message" and "element". For a bad record of from_csv() or from_jsonl(), the element
// is the text of the record, and the line also has "file", "line" and "column".
// Other elements with an origin (origin.hpp) have "file" and "line" or "row", or else "topic", "partition" and "offset".
// An element of filenames() has only "file".
//
// The element is written like to_json() of json.hpp. A member that JSON has no form for becomes the name of its type, such
// as "<cv::Mat>". The element is null if failure.hpp says that there is none. The source file that creates the node must
// include formats.hpp.
//
// JSON cannot hold bytes that are not UTF-8, such as the value of a Kafka message in Avro. For such texts, the line also has their
// bytes in Base64: "base64":{"element.value":"AAAAACr/"}.
//
// Several nodes and programs may share a file. Each line is written at once, and whole.
//
// Parameters:
// - path: the file, or "-" for standard output. It is opened at once, and created if it does not exist.
// - options.truncate: removes the previous content of the file. Default: false, which appends to it.
//
// Errors: throws Error if the file cannot be opened. If a line cannot be written, the element fails with Unavailable
// (error.hpp).
//
// Thread safety: nodes on different threads may share the policy.
//
// Example:
//
//   orders.map(price).on_error(penstock::dead_letter_file("bad.jsonl"));
#pragma once

#include <any>
#include <string>
#include <typeinfo>

#include "penstock/detail/formats/shape.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/detail/tasks/registration.hpp"

namespace penstock {

// Options of dead_letter_file().
struct DeadLetterFileOptions {
  // Removes the previous content of the file. Default: false, which appends to it.
  bool truncate = false;
};

// Returns a policy for on_error() that appends failed elements to a file.
ErrorPolicy dead_letter_file(const std::string& path, DeadLetterFileOptions options = {});

namespace detail {

struct ElementView;

// Registers a type in a list of the process. While the object exists, dead_letter_file() can write elements of this
// type. Thread-safe.
class KnownElement {
 public:
  // Returns the address of the value in a std::any of this type.
  using Open = const void* (*)(const std::any& element);

  KnownElement(const std::type_info& type, ShapeOf shape, Open open);
  ~KnownElement();
  KnownElement(const KnownElement&) = delete;
  KnownElement& operator=(const KnownElement&) = delete;

  // Appends the element as JSON. For a type that is not registered, it appends the name of the type.
  static void write(const std::any& element, std::string& out);

 private:
  // Appends the start of an element as JSON, for the option show_elements. Returns false if its type is not registered.
  static bool write_start(const ElementView& element, std::string& out);

  const std::type_info& type_;
  const ShapeOf shape_;
  const Open open_;
};

// Holds the KnownElement of T, which is constructed when the program or its library is loaded.
template <class T>
struct [[gnu::visibility("hidden")]] LearnedElement {
  static const void* open(const std::any& element) { return std::any_cast<T>(&element); }
  inline static const KnownElement known{typeid(T), &shape_of<T, ShapeUse::kDescribe>, &open};
};

// Registers T. A node names this function for the type of its elements: see FailedElement. The return type is deduced,
// so that naming the function is enough to instantiate it.
template <class T>
auto learn_type(FailedElement<T>) {
  // Using the address as a template argument makes the compiler create `known`. No code runs here.
  static_cast<void>(sizeof(Anchor<&LearnedElement<T>::known>));
}

}  // namespace detail
}  // namespace penstock
