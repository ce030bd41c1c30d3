// Penstock and the libparquet of pyarrow have different versions of simdjson. Each must use its own, in any order of linking.
#include <parquet/encryption/key_metadata.h>

#include <iostream>
#include <penstock/formats/json.hpp>
#include <vector>

int main() {
  const std::string text = parquet::encryption::KeyMetadata::CreateSerializedForExternalMaterial("arrow");
  std::cout << parquet::encryption::KeyMetadata::Parse(text).key_reference() << ' ';
  std::cout << penstock::parse_json<std::vector<double>>("[1, 2.5]").at(1) << ' ';
  try {
    penstock::parse_json<int>("0.25");
  } catch (const penstock::Error& error) {
    std::cout << error.what() << '\n';
  }
}
