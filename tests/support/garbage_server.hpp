// A server that answers each call with bytes that are not a message.
#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>

#include <chrono>
#include <condition_variable>
#include <limits>
#include <memory>
#include <mutex>
#include <string>

#include "tests/support/deadline.hpp"

namespace penstock {

class GarbageServer final : public grpc::CallbackGenericService {
 public:
  GarbageServer() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterCallbackGenericService(this);
    server_ = builder.BuildAndStart();
  }
  ~GarbageServer() override {
    server_->Shutdown(std::chrono::system_clock::now());
    server_->Wait();
  }

  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  // Refuses all calls after the first `count`, as a scheduler refuses a wrong token.
  void refuse_after(int count) {
    const std::lock_guard lock(mutex_);
    garbage_calls_ = count;
  }

  int calls() {
    const std::lock_guard lock(mutex_);
    return calls_;
  }

  // Returns false if the calls have not arrived within 20 s.
  bool wait_for_calls(int count) {
    std::unique_lock lock(mutex_);
    return called_.wait_for(lock, kDeadline, [&] { return calls_ >= count; });
  }

 private:
  struct Answer final : grpc::ServerGenericBidiReactor {
    Answer() { StartWriteAndFinish(&bytes, {}, grpc::Status::OK); }
    explicit Answer(const grpc::Status& refusal) { Finish(refusal); }
    void OnDone() override { delete this; }
    const grpc::Slice garbage{std::string("\xff\xff garbage")};
    const grpc::ByteBuffer bytes{&garbage, 1};
  };

  grpc::ServerGenericBidiReactor* CreateReactor(grpc::GenericCallbackServerContext*) override {
    const std::lock_guard lock(mutex_);
    ++calls_;
    called_.notify_all();
    if (calls_ > garbage_calls_) return new Answer({grpc::StatusCode::UNAUTHENTICATED, "enough garbage"});
    return new Answer;
  }

  int port_ = 0;
  std::mutex mutex_;
  std::condition_variable called_;
  int calls_ = 0;
  int garbage_calls_ = std::numeric_limits<int>::max();
  std::unique_ptr<grpc::Server> server_;
};

}  // namespace penstock
