// A scheduler with an access folder, and the log of this process.
#pragma once

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <penstock/log.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "cluster.grpc.pb.h"
#include "proto/access/credentials.hpp"
#include "scheduler/access/folder.hpp"
#include "scheduler/log.hpp"
#include "scheduler/server.hpp"
#include "tests/runtime/temp_folder.hpp"
#include "tests/support/deadline.hpp"

namespace penstock::scheduler {

class CapturedLog {
 public:
  CapturedLog() {
    set_log_handler([lines = lines_](LogLevel, std::string_view text) {
      const std::scoped_lock lock(lines->mutex);
      lines->text.append(text).append("\n");
      lines->changed.notify_all();
    });
  }
  ~CapturedLog() { set_log_handler({}); }
  CapturedLog(const CapturedLog&) = delete;
  CapturedLog& operator=(const CapturedLog&) = delete;

  ::testing::AssertionResult shows(const std::string& part) const {
    std::unique_lock lock(lines_->mutex);
    const auto is_there = [&] { return lines_->text.find(part) != std::string::npos; };
    if (lines_->changed.wait_for(lock, kDeadline, is_there)) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "the log lacks \"" << part << "\":\n" << lines_->text;
  }

 private:
  struct Lines {
    std::mutex mutex;
    std::condition_variable changed;
    std::string text;
  };
  const std::shared_ptr<Lines> lines_ = std::make_shared<Lines>();
};

class SecureCluster : public ::testing::Test {
 protected:
  using Role = proto_access::Role;

  SecureCluster() { log().set_level(spdlog::level::info); }
  ~SecureCluster() override {
    server_.reset();
    log().set_level(level_);
  }

  void start(ServerOptions options = {}) {
    server_.reset();
    options.port = 0;
    options.dashboard = false;
    options.access = folder_.path();
    auto server = Server::start(std::move(options));
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    address_ = "127.0.0.1:" + std::to_string(server_->port());
  }

  proto_access::Credentials credentials_of(const std::string& name) const {
    return proto_access::Credentials::from_file(folder_.file_of(name), Role::kClient).value();
  }

  Authority own_authority() const {
    return {proto_access::read_small_file(folder_.path() + "/authority.pem").value(),
            proto_access::read_small_file(folder_.path() + "/authority.key").value()};
  }

  // Trusts this cluster, although the certificate may be from another authority.
  proto_access::Credentials issued_by(const Authority& authority, const CertificateRequest& order) const {
    proto_access::Access access = authority.issue(order).value();
    access.authority += own_authority().certificate;
    return proto_access::Credentials::from_text(text_of(access)).value();
  }

  static std::unique_ptr<grpc::ClientContext> new_call() {
    auto context = std::make_unique<grpc::ClientContext>();
    context->set_deadline(std::chrono::system_clock::now() + kDeadline);
    return context;
  }

  grpc::Status log_in(const proto_access::Credentials& credentials) const {
    const auto context = new_call();
    credentials.show(*context);
    v1::Login login;
    return v1::Cluster::NewStub(credentials.connect(address_))->LogIn(context.get(), {}, &login);
  }

  const spdlog::level::level_enum level_ = log().level();
  const CapturedLog log_;
  const TempFolder temp_;
  const AccessFolder folder_{temp_ / "access"};
  std::unique_ptr<Server> server_;
  std::string address_;
};

}  // namespace penstock::scheduler
