#include "proto/frame.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <random>
#include <string>
#include <vector>

#include "tests/support/matchers.hpp"
#include "tests/support/protocol.hpp"

namespace penstock::proto_frame {
namespace {

std::string bytes_of(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  EXPECT_TRUE(buffer.Dump(&slices).ok());
  std::string all;
  for (const auto& slice : slices) {
    all.append(reinterpret_cast<const char*>(slice.begin()), slice.size());
  }
  return all;
}

// Splits the bytes into pieces, as the network may do.
grpc::ByteBuffer pieces_of(const std::string& bytes, std::size_t piece) {
  std::vector<grpc::Slice> slices;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    slices.emplace_back(bytes.substr(at, piece));
  }
  if (slices.empty()) slices.emplace_back();
  return {slices.data(), slices.size()};
}

// Returns a batch with items of all kinds, and with payloads of these sizes.
Frame<v1::ClientBatch> batch_of(const std::vector<std::size_t>& sizes) {
  Frame<v1::ClientBatch> frame;
  frame.batch.mutable_hello()->set_name("someone");
  frame.batch.add_plans()->set_definition("a plan");
  frame.batch.add_cancels(7);
  frame.batch.add_forget_plans(8);
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    auto& submit = *frame.batch.add_submits();
    submit.set_id(i + 1);
    submit.set_plan(300);
    frame.payloads.emplace_back(std::string(sizes[i], static_cast<char>('a' + i % 26)));
  }
  return frame;
}

// Returns the equivalent protobuf message, which contains the payloads.
v1::ClientBatch whole(Frame<v1::ClientBatch> frame) {
  for (int i = 0; i < frame.batch.submits_size(); ++i) {
    frame.batch.mutable_submits(i)->set_input(std::string(frame.payloads[i]));
  }
  return frame.batch;
}

const std::vector<std::size_t> kSizes{0, 1, 15, 16, 127, 128, 1000, 1024, 1025, 70'000, 3, 2'000'000};

TEST(Frame, HasTheSameBytesAsTheProtobufMessage) {
  auto frame = batch_of(kSizes);
  v1::ClientBatch parsed;
  ASSERT_TRUE(parsed.ParseFromString(bytes_of(encode(frame))));
  EXPECT_EQ(parsed.SerializeAsString(), whole(frame).SerializeAsString());
}

TEST(Frame, ReadsMessagesThatProtobufWrote) {
  const auto frame = batch_of(kSizes);
  const std::string bytes = whole(frame).SerializeAsString();
  for (const std::size_t piece : {std::size_t{1} << 30, std::size_t{65'536}, std::size_t{999}}) {
    Frame<v1::ClientBatch> read;
    ASSERT_TRUE(decode(pieces_of(bytes, piece), read)) << piece;
    EXPECT_EQ(read.payloads, frame.payloads);
    EXPECT_EQ(read.batch.SerializeAsString(), frame.batch.SerializeAsString());
  }
}

TEST(Frame, IsReadFromPiecesOfOneByte) {
  const auto frame = batch_of({0, 1, 16, 1024, 1025, 3000});
  Frame<v1::ClientBatch> read;
  ASSERT_TRUE(decode(pieces_of(whole(frame).SerializeAsString(), 1), read));
  EXPECT_EQ(read.payloads, frame.payloads);
  EXPECT_EQ(read.batch.SerializeAsString(), frame.batch.SerializeAsString());
}

TEST(Frame, RefersToLargePayloadsInsteadOfCopyingThem) {
  Frame<v1::WorkerInbox> frame;
  frame.batch.add_runs()->set_task(1);
  frame.payloads.emplace_back(std::string(100'000, 'x'));
  const char* const sent = frame.payloads[0].TryFlat()->data();
  const grpc::ByteBuffer buffer = encode(frame);

  std::vector<grpc::Slice> slices;
  ASSERT_TRUE(buffer.Dump(&slices).ok());
  ASSERT_EQ(slices.size(), 2u);
  EXPECT_EQ(reinterpret_cast<const char*>(slices[1].begin()), sent);

  Frame<v1::WorkerInbox> read;
  ASSERT_TRUE(decode(buffer, read));
  EXPECT_EQ(read.payloads[0].TryFlat()->data(), sent);
}

TEST(Frame, KeepsPayloadsAliveAsLongAsTheyAreInUse) {
  absl::Cord kept;
  {
    auto frame = batch_of({50'000});
    const grpc::ByteBuffer buffer = encode(frame);
    frame.clear();
    Frame<v1::ClientBatch> read;
    ASSERT_TRUE(decode(buffer, read));
    kept = read.payloads[0];
  }
  EXPECT_EQ(kept, std::string(50'000, 'a'));
}

TEST(Frame, OfNothingIsAnEmptyMessage) {
  Frame<v1::WorkerBatch> frame;
  const auto buffer = encode(frame);
  EXPECT_EQ(buffer.Length(), 0u);
  Frame<v1::WorkerBatch> read;
  EXPECT_TRUE(decode(buffer, read));
  EXPECT_TRUE(read.payloads.empty());
}

TEST(Frame, ContainsFailuresAndValues) {
  Frame<v1::ClientInbox> frame;
  frame.batch.add_outcomes()->mutable_failure()->set_text("no");
  frame.payloads.emplace_back();
  frame.batch.add_outcomes()->set_id(2);
  frame.payloads.emplace_back("yes");
  Frame<v1::ClientInbox> read;
  ASSERT_TRUE(decode(encode(frame), read));
  EXPECT_EQ(read.batch.outcomes(0).failure().text(), "no");
  EXPECT_THAT(read.payloads, penstock::matchers::ElementsAre(absl::Cord(), absl::Cord("yes")));
}

TEST(Frame, ThatIsCutShortIsNoBatch) {
  const std::string bytes = whole(batch_of({10, 2000, 5})).SerializeAsString();
  // A message that is cut between two fields can be read as a shorter batch. It never has too many payloads.
  int refused = 0;
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    Frame<v1::ClientBatch> read;
    if (!decode(pieces_of(bytes.substr(0, size), 512), read)) {
      ++refused;
    } else {
      EXPECT_EQ(read.payloads.size(), static_cast<std::size_t>(read.batch.submits_size()));
    }
  }
  EXPECT_GT(refused, 2000);
}

// Returns a field whose contents are not a valid message.
std::string broken_field(int number, const std::string& before = "") {
  const std::string bytes = before + "\x0a\x7f";  // announces a field of 127 bytes, which are missing
  return std::string(1, static_cast<char>(number << 3 | 2)) + static_cast<char>(bytes.size()) + bytes;
}

TEST(Frame, FailsAnItemThatCannotBeReadAndKeepsTheOthers) {
  v1::WorkerBatch good;
  good.add_done()->set_task(1);
  good.mutable_done(0)->set_value("one");
  const std::string id_and_attempt = "\x08\x02\x10\x03";
  const std::string failure = broken_field(v1::TaskDone::kFailureFieldNumber);
  const std::string bad = std::string(1, v1::WorkerBatch::kDoneFieldNumber << 3 | 2) +
                          static_cast<char>(id_and_attempt.size() + failure.size()) + id_and_attempt + failure;
  const std::string whole = good.SerializeAsString();
  for (const std::size_t piece : {std::size_t{1000}, std::size_t{1}}) {
    Frame<v1::WorkerBatch> read;
    ASSERT_TRUE(decode(pieces_of(whole + bad + whole, piece), read));
    ASSERT_EQ(read.batch.done_size(), 3);
    EXPECT_THAT(read.payloads, penstock::matchers::ElementsAre(absl::Cord("one"), absl::Cord(), absl::Cord("one")));
    EXPECT_FALSE(read.batch.done(0).has_failure());
    EXPECT_EQ(read.batch.done(1).task(), 2u);
    EXPECT_EQ(read.batch.done(1).attempt(), 3u);
    EXPECT_EQ(read.batch.done(1).failure().kind(), v1::FAILURE_BAD_ARGUMENTS);
    EXPECT_FALSE(read.batch.done(2).has_failure());
  }
}

TEST(Frame, LeavesOutAFieldThatCannotBeRead) {
  v1::ClientBatch good;
  good.add_cancels(7);
  good.add_plans()->set_plan(1);
  const std::string bytes = good.SerializeAsString();
  Frame<v1::ClientBatch> read;
  ASSERT_TRUE(decode(pieces_of(bytes + broken_field(v1::ClientBatch::kPlansFieldNumber, "\x08\x02") + bytes, 5), read));
  EXPECT_EQ(read.batch.cancels_size(), 2);
  ASSERT_EQ(read.batch.plans_size(), 2);
  for (const auto& plan : read.batch.plans()) EXPECT_EQ(plan.plan(), 1u);
}

TEST(Frame, KeepsNoItemsOfAnEarlierBatchWithAFieldThatCannotBeRead) {
  const std::string bytes = whole(batch_of({10, 20})).SerializeAsString();
  Frame<v1::ClientBatch> read;
  ASSERT_TRUE(decode(pieces_of(bytes + broken_field(v1::ClientBatch::kPlansFieldNumber, "\x08\x02"), 5), read));
  ASSERT_EQ(read.batch.submits_size(), 2);
  ASSERT_TRUE(decode(pieces_of(bytes, 5), read));
  EXPECT_EQ(read.batch.submits_size(), 2);
}

// A `string` field would end the connection if its text is not UTF-8, because protobuf then rejects the whole message.
TEST(Protocol, HasNoFieldThatMustBeUtf8) {
  const auto* file = protocol::descriptors().FindFileByName("cluster.proto");
  const std::function<void(const google::protobuf::Descriptor&)> check = [&](const auto& message) {
    for (int i = 0; i < message.field_count(); ++i) {
      EXPECT_NE(message.field(i)->type(), google::protobuf::FieldDescriptor::TYPE_STRING)
          << message.field(i)->full_name() << ": write bytes";
    }
    for (int i = 0; i < message.nested_type_count(); ++i) check(*message.nested_type(i));
  };
  ASSERT_GT(file->message_type_count(), 0);
  for (int i = 0; i < file->message_type_count(); ++i) check(*file->message_type(i));
}

TEST(Frame, WithATagOfMoreThan32BitsIsNoBatch) {
  // Protobuf ignores the upper bits, so it would read this as an item without a payload.
  Frame<v1::ClientBatch> read;
  EXPECT_FALSE(decode(pieces_of(std::string("\x9a\x80\x80\x80\x10\x00", 6), 6), read));
}

TEST(Frame, ReadsAnUnusualItemTheSameWhereverItsPiecesEnd) {
  const std::string long_tag("\xf5\xff\xff\xff\x7f\x00\x00\x00\x00", 9);
  const std::string empty_group = "\x7b\x7c";
  for (const std::string& field : {long_tag, empty_group}) {
    const std::string item = "\x08\x02" + field;
    const std::string bytes =
        std::string(1, v1::ClientInbox::kOutcomesFieldNumber << 3 | 2) + static_cast<char>(item.size()) + item;
    Frame<v1::ClientInbox> expected;
    ASSERT_TRUE(decode(pieces_of(bytes, bytes.size()), expected));
    for (std::size_t piece = 1; piece < bytes.size(); ++piece) {
      Frame<v1::ClientInbox> read;
      ASSERT_TRUE(decode(pieces_of(bytes, piece), read));
      EXPECT_EQ(bytes_of(encode(read)), bytes_of(encode(expected))) << piece;
    }
  }
}

TEST(Frame, FailsOnlyTheLargeItemWithATagOfMoreThan32Bits) {
  v1::Submit submit;
  submit.set_id(2);
  submit.set_plan(1);
  const std::string small = submit.SerializeAsString();
  submit.set_input(std::string(2000, 'x'));
  const std::string large = submit.SerializeAsString() + "\xb0\xb0\xb0\xb0\x78\x01";
  const char tag = v1::ClientBatch::kSubmitsFieldNumber << 3 | 2;
  const std::string bytes =
      std::string{tag, static_cast<char>(large.size() | 0x80), static_cast<char>(large.size() >> 7)} + large + tag +
      static_cast<char>(small.size()) + small;
  Frame<v1::ClientBatch> read;
  ASSERT_TRUE(decode(pieces_of(bytes, 100), read));
  ASSERT_EQ(read.batch.submits_size(), 2);
  EXPECT_EQ(read.batch.submits(0).id(), 2U);
  EXPECT_EQ(read.batch.submits(0).plan(), 0U);
  EXPECT_EQ(read.batch.submits(1).plan(), 1U);
}

TEST(Frame, OfRandomBytesIsReadOrRefusedButHarmless) {
  std::minstd_rand random(1);
  const std::string valid = whole(batch_of({10, 2000, 5, 1500})).SerializeAsString();
  int refused = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string bytes = valid;
    for (int change = 0; change < 3; ++change) {
      bytes[random() % bytes.size()] = static_cast<char>(random());
    }
    Frame<v1::ClientBatch> read;
    if (!decode(pieces_of(bytes, 1 + random() % 700), read)) ++refused;
  }
  EXPECT_GT(refused, 0);
}

}  // namespace
}  // namespace penstock::proto_frame
