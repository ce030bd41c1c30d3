// Reflection for the messages of the protocol, whose generated classes have none. It comes from a file that protoc writes.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>

#include <fstream>
#include <memory>
#include <string>

#include "penstock/detail/check.hpp"

namespace penstock::protocol {

inline const google::protobuf::DescriptorPool& descriptors() {
  static const auto* const kPool = [] {
    std::ifstream input(PENSTOCK_PROTOCOL_DESCRIPTORS, std::ios::binary);
    google::protobuf::FileDescriptorSet files;
    PENSTOCK_CHECK(files.ParseFromIstream(&input) && files.file_size() > 0);
    auto* const pool = new google::protobuf::DescriptorPool;
    for (const auto& file : files.file()) PENSTOCK_CHECK(pool->BuildFile(file) != nullptr);
    return pool;
  }();
  return *kPool;
}

// Returns a copy of the message that has reflection.
inline std::unique_ptr<google::protobuf::Message> reflected(const google::protobuf::MessageLite& message) {
  static auto& factory = *new google::protobuf::DynamicMessageFactory;
  const auto* const type = descriptors().FindMessageTypeByName(std::string(message.GetTypeName()));
  std::unique_ptr<google::protobuf::Message> copy(factory.GetPrototype(type)->New());
  PENSTOCK_CHECK(copy->ParseFromString(message.SerializeAsString()));
  return copy;
}

}  // namespace penstock::protocol
