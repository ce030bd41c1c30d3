// Only the peer that has begun a session may resume it.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "proto/features.hpp"
#include "proto/limits.hpp"
#include "proto/link/refusals.hpp"
#include "tests/scheduler/secure_cluster.hpp"

namespace penstock::scheduler {
namespace {

class Resuming : public SecureCluster {
 protected:
  // The first two messages of a connection. The connection breaks when this is destroyed.
  struct Greeted {
    Greeted(const proto_access::Credentials& who, const std::string& address, const v1::ClientBatch& first)
        : stub(v1::Cluster::NewStub(who.connect(address))), stream(stub->ClientSession(context.get())) {
      stream->Write(first);
      if (!stream->Read(&answer)) status = stream->Finish();
    }
    ~Greeted() {
      context->TryCancel();
      if (status.ok()) stream->Finish();
    }
    Greeted(const Greeted&) = delete;
    Greeted& operator=(const Greeted&) = delete;

    const std::unique_ptr<v1::Cluster::Stub> stub;
    const std::unique_ptr<grpc::ClientContext> context = new_call();
    const std::unique_ptr<grpc::ClientReaderWriter<v1::ClientBatch, v1::ClientInbox>> stream;
    v1::ClientInbox answer;
    grpc::Status status;
  };

  void SetUp() override {
    ServerOptions options;
    options.core.silence = options.core.session_timeout = std::chrono::hours(1);
    start(options);
    for (const char* name : {"ann", "bob"}) ASSERT_TRUE(folder_.add({.name = name, .role = Role::kClient}).ok());
    v1::ClientBatch first;
    proto_features::announce(*first.mutable_hello());
    first.mutable_hello()->set_name("program");
    first.mutable_resume();
    first_ = std::make_unique<Greeted>(credentials_of("ann"), address_, first);
    key_ = first_->answer.welcome().session_key();
    ASSERT_FALSE(key_.empty());
  }

  grpc::StatusCode resume(const std::string& who, const std::string& key, std::uint64_t attempt,
                          std::uint64_t received = 0) {
    v1::ClientBatch first;
    first.mutable_resume()->set_session_key(key);
    first.mutable_resume()->set_attempt(attempt);
    first.mutable_resume()->set_received(received);
    const Greeted call(credentials_of(who), address_, first);
    EXPECT_TRUE(call.status.ok() || proto_link::is_own_answer(*call.context));
    return call.status.error_code();
  }

  std::unique_ptr<Greeted> first_;
  std::string key_;
};

TEST_F(Resuming, NeedsTheKeyAndTheCertificateOfTheSession) {
  first_.reset();
  for (const char* other : {"bob", "admin", "worker"})
    EXPECT_EQ(resume(other, key_, 1), grpc::StatusCode::NOT_FOUND) << other;
  for (const std::string& wrong :
       {key_ + "x", key_.substr(0, key_.size() - 1), key_.substr(0, key_.find(' ')), std::string("x")})
    EXPECT_EQ(resume("ann", wrong, 1), grpc::StatusCode::NOT_FOUND) << wrong;
  EXPECT_EQ(resume("ann", key_, 1), grpc::StatusCode::OK);
}

TEST_F(Resuming, ReplacesAConnectionThatStillSeemsToWorkButNoLaterOne) {
  EXPECT_EQ(resume("ann", key_, 5), grpc::StatusCode::OK);
  EXPECT_EQ(resume("ann", key_, 4), grpc::StatusCode::NOT_FOUND);
  EXPECT_EQ(resume("ann", key_, 6, 1'000'000), grpc::StatusCode::NOT_FOUND) << "that much was never sent";
  EXPECT_EQ(resume("ann", key_, 7), grpc::StatusCode::OK);
}

TEST_F(Resuming, IsOverAtOnceWhenTheCertificateIsRevoked) {
  ASSERT_TRUE(folder_.revoke("ann").ok());
  EXPECT_TRUE(log_.shows("client 'program' left"));
}

}  // namespace
}  // namespace penstock::scheduler
