// Decodes batches. The result must not depend on the slices, must survive a round trip, and must agree with protobuf.
#include <google/protobuf/unknown_field_set.h>

#include "tests/fuzz/fields.hpp"
#include "tests/fuzz/messages.hpp"

namespace penstock::fuzz::frames {
namespace {

enum Step : std::uint32_t { kClientBatch = 1, kClientInbox, kWorkerBatch, kWorkerInbox, kTaskBatch, kSliceBytes };

bool has_field(const google::protobuf::MessageLite& item, bool (*matches)(const google::protobuf::UnknownField&)) {
  google::protobuf::UnknownFieldSet fields;
  PENSTOCK_CHECK(fields.ParseFromString(item.SerializeAsString()));
  for (int i = 0; i < fields.field_count(); ++i) {
    if (matches(fields.field(i))) return true;
  }
  return false;
}

// Protobuf skips groups. FrameReader leaves a small item to protobuf, and refuses groups elsewhere.
bool has_group(const google::protobuf::MessageLite& item) {
  return has_field(item, [](const auto& field) { return field.type() == google::protobuf::UnknownField::TYPE_GROUP; });
}

// Returns whether the item has a field whose number is far beyond those of the protocol.
bool has_foreign_field(const google::protobuf::MessageLite& item) {
  constexpr int kLargestNumber = 1000;
  return has_field(item, [](const auto& field) { return field.number() > kLargestNumber; });
}

// FrameReader fails a large item with a group, or with a tag of more than 32 bits. Protobuf cuts such a tag off.
template <class Batch>
bool has_rightly_failed(Batch& read, Batch& parsed) {
  using Items = proto_frame::Items<Batch>;
  PENSTOCK_CHECK(Items::of(read).size() == Items::of(parsed).size());
  for (int i = 0; i < Items::of(read).size(); ++i) {
    auto failed = Items::of(read)[i];
    Items::fail(failed);
    const bool has_failed = failed.SerializeAsString() == Items::of(read)[i].SerializeAsString();
    if (has_failed && (has_group(Items::of(parsed)[i]) || has_foreign_field(Items::of(parsed)[i]))) return true;
  }
  return false;
}

template <class Batch>
void check_frame(std::string_view bytes, std::size_t slice_bytes) {
  slice_bytes = std::max(slice_bytes, bytes.size() / 64);  // each slice costs an allocation
  proto_frame::Frame<Batch> whole;
  proto_frame::Frame<Batch> sliced;
  const bool is_batch = proto_frame::decode(buffer_of(bytes), whole);
  PENSTOCK_CHECK(proto_frame::decode(buffer_of(bytes, slice_bytes), sliced) == is_batch);
  if (!is_batch) return;
  const std::string again = encoded(whole);
  PENSTOCK_CHECK(encoded(sliced) == again);
  for (const auto& item : proto_frame::Items<Batch>::of(whole.batch)) {
    if (has_group(item)) return;
  }
  PENSTOCK_CHECK(proto_frame::decode(buffer_of(again), sliced) && encoded(sliced) == again);

  Batch expected;
  Batch actual;
  if (!expected.ParseFromString(std::string(bytes)) || has_rightly_failed(whole.batch, expected)) return;
  PENSTOCK_CHECK(actual.ParseFromString(again) && actual.SerializeAsString() == expected.SerializeAsString());
}

void check_task_batch(std::string_view bytes) {
  std::vector<std::string_view> inputs;
  proto_batch::Reader reader(bytes);
  for (std::string_view input; reader.next(input);) inputs.push_back(input);
  v1::TaskBatch batch;
  PENSTOCK_CHECK(batch.ParseFromString(task_batch(inputs)));
  PENSTOCK_CHECK(std::equal(inputs.begin(), inputs.end(), batch.inputs().begin(), batch.inputs().end()));

  std::vector<proto_batch::Item> items;
  reader = proto_batch::Reader(bytes);
  for (proto_batch::Item item; reader.next(item);) items.push_back(item);
  const std::string again = task_batch_result(items);
  reader = proto_batch::Reader(again);
  for (const proto_batch::Item& expected : items) {
    proto_batch::Item item;
    PENSTOCK_CHECK(reader.next(item) && item.bytes == expected.bytes && item.failed == expected.failed);
  }
  PENSTOCK_CHECK(reader.done());
}

void run(std::string_view input) {
  std::size_t slice_bytes = 1;
  for (const Field& step : fields_of(input)) {
    if (step.id == kSliceBytes) slice_bytes = 1 + step.number % 4096;
    if (step.id == kClientBatch) check_frame<v1::ClientBatch>(step.bytes, slice_bytes);
    if (step.id == kClientInbox) check_frame<v1::ClientInbox>(step.bytes, slice_bytes);
    if (step.id == kWorkerBatch) check_frame<v1::WorkerBatch>(step.bytes, slice_bytes);
    if (step.id == kWorkerInbox) check_frame<v1::WorkerInbox>(step.bytes, slice_bytes);
    if (step.id == kTaskBatch) check_task_batch(step.bytes);
  }
}

Seeds seeds() {
  Seeds all;
  // A frame refers to a large payload instead of copying it.
  for (const std::string& payload : {literal("small"), literal(std::string(2500, 'x'))}) {
    const Fields steps{
        {kClientBatch, batch_bytes<v1::ClientBatch>("hello {protocol: 7 name: 'c'} plans {plan: 1 modules: 'm'} "
                                                    "cancels: [1, 2] submits {id: 2 plan: 1 input: " +
                                                    payload + "} submits {id: 4 near: 'w'}")},
        {kClientInbox, batch_bytes<v1::ClientInbox>("cluster {threads: 2} outcomes {id: 4 failure {text: 'no'}} "
                                                    "outcomes {id: 2 value: " +
                                                    payload + "}")},
        {kWorkerBatch, batch_bytes<v1::WorkerBatch>("status {cpu: 0.5} done {task: 1 value: " + payload + "}")},
        {kWorkerInbox, batch_bytes<v1::WorkerInbox>("plans {plan: 1} runs {task: 1 plan: 1 input: " + payload + "}")}};
    for (const Field& step : steps) all.push_back(bytes_of({{kSliceBytes, payload.size() / 8}, step}));
  }
  all.push_back(bytes_of({{kTaskBatch, task_batch({"one", "", "three"})}}));
  all.push_back(bytes_of({{kTaskBatch, task_batch_result({{"value"}, {"failure", true}})}}));
  return all;
}

const Registration kRegistration({"frames", InputForm::kFields, run, seeds});

}  // namespace
}  // namespace penstock::fuzz::frames
