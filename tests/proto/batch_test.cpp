#include "proto/batch.hpp"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "cluster.pb.h"

namespace penstock::proto_batch {
namespace {

std::vector<std::string> sized_texts() {
  std::vector<std::string> texts;
  for (const std::size_t size : {0, 1, 125, 126, 127, 128, 16'383, 16'384, 3'000'000}) texts.emplace_back(size, 'x');
  return texts;
}

TEST(BatchBytes, InputsAreThoseOfProtobuf) {
  v1::TaskBatch message;
  for (const std::string& input : sized_texts()) message.add_inputs(input);
  const std::vector<std::string_view> inputs(message.inputs().begin(), message.inputs().end());
  std::string written(batch_size(inputs), '\0');
  write_batch(written.data(), inputs);
  EXPECT_TRUE(written == message.SerializeAsString());
  Reader reader(written);
  std::vector<std::string> read;
  for (std::string_view input; reader.next(input);) read.emplace_back(input);
  EXPECT_TRUE(reader.done());
  EXPECT_TRUE(read == sized_texts());
}

TEST(BatchBytes, ProtobufReadsTheResultsAndItsOwnCanBeRead) {
  v1::Failure failure;
  failure.set_text("no");
  const std::string failed = failure.SerializeAsString();
  std::string written;
  for (const std::string& value : sized_texts()) {
    append_head({value}, written);
    written += value;
  }
  append_head({failed, true}, written);
  written += failed;
  v1::TaskBatchResult message;
  ASSERT_TRUE(message.ParseFromString(written));

  const std::string again = message.SerializeAsString();
  Reader reader(again);
  Item item;
  for (const std::string& value : sized_texts()) EXPECT_TRUE(reader.next(item) && !item.failed && item.bytes == value);
  EXPECT_TRUE(reader.next(item) && item.failed && item.bytes == failed);
  EXPECT_FALSE(reader.next(item));
  EXPECT_TRUE(reader.done());
}

TEST(BatchBytes, DamagedBytesGiveOnlyItemsWithinThem) {
  std::string valid;
  for (const char* value : {"one", "", "three"}) {
    append_head({value}, valid);
    valid += value;
  }
  std::mt19937 random(1);  // NOLINT(cert-*): the test must be repeatable
  int refused = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = valid.substr(0, 1 + random() % valid.size());
    bytes[random() % bytes.size()] = static_cast<char>(random());
    Reader reader(bytes);
    for (Item item; reader.next(item);) {
      ASSERT_TRUE(item.bytes.empty() || (item.bytes.data() > bytes.data() &&
                                         item.bytes.data() + item.bytes.size() <= bytes.data() + bytes.size()));
    }
    refused += reader.done() ? 0 : 1;
  }
  EXPECT_GT(refused, 10'000);
}

}  // namespace
}  // namespace penstock::proto_batch
