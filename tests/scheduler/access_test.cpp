// The access folder, the messages for certificates that cannot be used, and peers that are too slow.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <filesystem>
#include <penstock/penstock.hpp>
#include <string>
#include <thread>

#include "proto/descriptors.hpp"
#include "proto/link/listener.hpp"
#include "scheduler/dashboard/tickets.hpp"
#include "tests/scheduler/secure_cluster.hpp"
#include "tests/support/deadline.hpp"
#include "tests/support/silent_peer.hpp"
#include "worker/values/value_server.hpp"

namespace penstock::scheduler {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class Access : public SecureCluster {
 protected:
  void SetUp() override { start(); }

  proto_access::Access content_of(const std::string& name) const {
    return proto_access::read_access(folder_.file_of(name)).value();
  }

  std::string refusal_of(const std::string& content) const {
    temp_.write("given.json", content);
    try {
      Client::connect(address_, {.access = temp_ / "given.json"});
    } catch (const Error& error) {
      return error.what();
    }
    return "none";
  }
};

TEST_F(Access, FilesArePrivateAndSurviveARestart) {
  namespace fs = std::filesystem;
  for (const auto& file : fs::directory_iterator(folder_.path())) {
    EXPECT_EQ(file.status().permissions(), fs::perms::owner_read | fs::perms::owner_write) << file.path();
  }
  const proto_access::Access before = content_of("client");
  const std::string scheduler = content_of("scheduler").certificate;
  EXPECT_EQ(before.address, address_);
  fs::remove(folder_.file_of("admin"));
  start();
  EXPECT_EQ(content_of("client").address, address_);
  EXPECT_EQ(content_of("client").key, before.key);
  EXPECT_EQ(content_of("scheduler").certificate, scheduler);
  EXPECT_FALSE(fs::exists(folder_.file_of("admin")));
  EXPECT_EQ(refusal_of(text_of(before)), "none") << "the explicit address replaces the old one in the file";
}

TEST_F(Access, FilesKeepAnAdvertisedHost) {
  start({.advertise = "scheduler.example.org"});
  start();
  EXPECT_EQ(content_of("worker").address, "scheduler.example.org:" + std::to_string(server_->port()));
  EXPECT_TRUE(hosts_in(content_of("scheduler").certificate).contains("scheduler.example.org"));
}

TEST_F(Access, OldCertificateIsDueInTimeAlthoughTheAuthorityIsNewer) {
  const auto now = proto_access::wall_now();
  EXPECT_TRUE(own_authority().issue({.name = "bob", .now = now - 340 * 24h}).value().holder.expires_soon(now));
  EXPECT_FALSE(own_authority().issue({.name = "bob", .now = now - 330 * 24h}).value().holder.expires_soon(now));
}

TEST_F(Access, FolderIsCompletedAfterAnInterruptedStart) {
  const proto_access::Access before = content_of("client");
  for (const char* name : {"scheduler.json", "admin.json", "authority.pem"})
    temp_.remove("access/" + std::string(name));
  start();
  EXPECT_TRUE(log_in(credentials_of("admin")).ok());
  EXPECT_EQ(refusal_of(text_of(before)), "none");
}

TEST_F(Access, FileThatIsALinkStaysOne) {
  temp_.rename("access/worker.json", "for-workers.json");
  std::filesystem::create_symlink("../for-workers.json", folder_.file_of("worker"));
  const std::string before = content_of("worker").key;
  ASSERT_TRUE(folder_.renew("worker", 1h).ok());
  EXPECT_NE(proto_access::read_access(temp_ / "for-workers.json").value().key, before);
}

TEST_F(Access, RevocationEndsAllCertificatesOfANameButNotLaterOnes) {
  ASSERT_TRUE(folder_.add({.name = "alice"}).ok());
  const auto first = credentials_of("alice");
  ASSERT_TRUE(folder_.renew("", 24h).ok());
  const auto second = credentials_of("alice");
  EXPECT_TRUE(log_in(first).ok());
  EXPECT_TRUE(log_in(second).ok());
  EXPECT_TRUE(folder_.revoke("alice").ok());
  ASSERT_TRUE(folder_.add({.name = "alice"}).ok());
  ASSERT_TRUE(folder_.renew("alice", 24h).ok());
  start();
  EXPECT_THAT(log_in(first).error_message(), HasSubstr("was revoked"));
  EXPECT_THAT(log_in(second).error_message(), HasSubstr("was revoked"));
  EXPECT_TRUE(log_in(credentials_of("alice")).ok());
}

TEST_F(Access, RevocationsSurviveAnEditorAndTheirLossIsLogged) {
  temp_.write("access/revoked.txt", "\xEF\xBB\xBF# note\r\n2 carol\r\n\r\n 1\tDr. Who \r\n1 carol");
  EXPECT_EQ(folder_.revoked().value(), (proto_access::Revoked{"carol", "carol", "Dr. Who"}));
  EXPECT_TRUE(log_.shows("the certificates of \"carol\" are revoked"));
  for (const char* line : {"carol", "0 carol", "7", "99999999 carol"}) {
    temp_.write("access/revoked.txt", line);
    EXPECT_FALSE(folder_.revoked().ok()) << line;
  }
  temp_.remove("access/revoked.txt");
  EXPECT_TRUE(log_.shows("revoked.txt has lost lines"));
  start();
  EXPECT_TRUE(log_.shows("has no revoked.txt"));
}

TEST_F(Access, RenewalKeepsTheLifetime) {
  for (const std::chrono::seconds lifetime : {1s, 19s, 600s, 36'000s, 7'776'000s}) {
    const std::string name = std::to_string(lifetime.count());
    const auto first = folder_.add({.name = name, .lifetime = lifetime}).value();
    EXPECT_EQ(folder_.renew(name, {}).value().front().lifetime, first.lifetime) << name;
  }
}

TEST_F(Access, NamesCannotLeaveTheFolderOrReplaceAFile) {
  for (const std::string name : {"", "../x", ".hidden", "a b", "a\nb", "scheduler", "client", "bob.json"}) {
    EXPECT_FALSE(folder_.add({.name = name}).ok()) << name;
  }
  for (const std::string name : {"", "a\nclient", "scheduler", "client.json"})
    EXPECT_FALSE(folder_.revoke(name).ok()) << name;
  EXPECT_TRUE(folder_.revoked().value().empty());
}

TEST_F(Access, ErrorsNameTheCause) {
  const auto now = proto_access::wall_now();
  const auto issued = [&](const Authority& authority, proto_access::WallTime at) {
    return text_of(authority.issue({.name = "bob", .now = at}).value());
  };
  EXPECT_THAT(refusal_of(issued(Authority::create().value(), now)),
              AllOf(HasSubstr("cannot join the scheduler at " + address_), HasSubstr("is from another authority")));
  EXPECT_THAT(refusal_of(issued(own_authority(), now - 400 * 24h)),
              AllOf(HasSubstr("expired at"), HasSubstr("access renew")));
  EXPECT_THAT(refusal_of(issued(own_authority(), now + 48h)), AllOf(HasSubstr("not valid before"), HasSubstr("clock")));
  EXPECT_THAT(log_in(issued_by(own_authority(), {.name = "bob", .now = now + 48h})).error_message(),
              HasSubstr("the clock of the scheduler shows"));
  EXPECT_THAT(log_in({}).error_message(), HasSubstr("accepts only TLS"));
  EXPECT_THAT([&] { Client::connect("", {.access = temp_ / "missing.json"}); },
              ::testing::ThrowsMessage<Error>(HasSubstr("missing.json: No such file or directory")));

  server_ = Server::start({.port = 0, .dashboard = false}).value();
  address_ = "127.0.0.1:" + std::to_string(server_->port());
  EXPECT_THAT(refusal_of(text_of(content_of("client"))), HasSubstr("it does not use TLS"));
}

TEST_F(Access, ErrorsAboutADamagedFileDoNotRepeatItsKey) {
  const proto_access::Access good = content_of("client");
  const std::string secret = good.key.substr(good.key.size() / 2, 20);
  const auto with_key = [&](const std::string& key) {
    proto_access::Access access = good;
    access.key = key;
    return refusal_of(text_of(access));
  };
  EXPECT_THAT(with_key(content_of("admin").key), HasSubstr("does not belong to the certificate"));
  EXPECT_THAT(with_key(good.key.substr(0, 200)), AllOf(HasSubstr("not a private key"), Not(HasSubstr(secret))));
  EXPECT_THAT(with_key(good.key.substr(20)), AllOf(HasSubstr("neither PEM nor"), Not(HasSubstr(secret))));
  const std::string text = text_of(good);
  EXPECT_THAT(refusal_of(text.substr(0, text.size() - 9)), AllOf(HasSubstr("JSON"), Not(HasSubstr(secret))));
  EXPECT_THAT(refusal_of("{\n\"key\": \"" + secret + "\",\n}"),
              AllOf(HasSubstr("line 3 is not valid JSON"), Not(HasSubstr(secret))));
  EXPECT_THAT(refusal_of("[]"), HasSubstr("it has no text"));
  EXPECT_THAT(refusal_of("{}"), HasSubstr("it has no text \"authority\""));
  EXPECT_EQ(refusal_of("\xEF\xBB\xBF" + text), "none");
}

TEST_F(Access, TokenWorksBesideCertificatesWithAWarning) {
  start({.token = "old"});
  EXPECT_TRUE(log_.shows("also accepts this token without TLS"));
  EXPECT_TRUE(log_in(proto_access::Credentials("old")).ok());
  EXPECT_FALSE(log_in(proto_access::Credentials("guess")).ok());
  EXPECT_TRUE(log_in(credentials_of("client")).ok());
}

TEST_F(Access, DescriptorThatGrpcReadsIsEmptiedButNeverBecomesAnotherFile) {
  const std::string text = text_of(content_of("worker"));
  const std::string path = proto_access::Credentials::from_text(text).value().path();
  EXPECT_EQ(proto_access::read_small_file(path).value(), "");
  const auto next = proto_access::Credentials::from_text(text).value();
  EXPECT_EQ(proto_access::read_small_file(next.path()).value(), text);
}

TEST(Tickets, AreValidOnlyUnchangedAndInTime) {
  const auto now = proto_access::wall_now();
  const proto_access::Holder holder{.name = "a.b; c", .generation = 2, .expires = now + 1h};
  const std::string link = make_ticket(TicketKind::kLink, holder, "secret", now);
  const auto read = read_ticket(TicketKind::kLink, link, "secret", now + kLinkLifetime);
  EXPECT_TRUE(read && read->name == holder.name && read->generation == 2);
  EXPECT_FALSE(read_ticket(TicketKind::kLink, link, "secret", now + kLinkLifetime + 1s));
  EXPECT_FALSE(read_ticket(TicketKind::kCookie, link, "secret", now));
  EXPECT_FALSE(read_ticket(TicketKind::kLink, link, "another", now));
  for (std::size_t i = 0; i < link.size(); ++i) {
    std::string changed = link;
    changed[i] = changed[i] == '1' ? '2' : '1';
    EXPECT_FALSE(read_ticket(TicketKind::kLink, changed, "secret", now)) << i;
    EXPECT_FALSE(read_ticket(TicketKind::kLink, link.substr(0, i), "secret", now)) << i;
  }
  const std::string cookie = make_ticket(TicketKind::kCookie, holder, "secret", now);
  EXPECT_TRUE(read_ticket(TicketKind::kCookie, cookie, "secret", now + 1h));
  EXPECT_FALSE(read_ticket(TicketKind::kCookie, cookie, "secret", now + 2h)) << "the certificate has expired";
}

using SlowPeers = SecureCluster;

TEST_F(SlowPeers, AreDroppedIfTheyMakeNoCall) {
  start({.idle_timeout = 2s});
  EXPECT_TRUE(SilentPeer("127.0.0.1", server_->port(), SilentPeer::kTls).is_closed());
  EXPECT_TRUE(log_.shows("dropped a connection from 127.0.0.1"));
}

TEST_F(SlowPeers, AreDroppedIfTheyBeginACallAndSendNothing) {
  start();
  const auto context = new_call();
  const auto stub = v1::Cluster::NewStub(credentials_of("client").connect(address_));
  EXPECT_EQ(stub->ClientSession(context.get())->Finish().error_code(), grpc::StatusCode::CANCELLED);
  EXPECT_TRUE(
      log_.shows(credentials_of("client").access()->holder.in_words() + ": it did not send its first message in time"));
}

TEST_F(SlowPeers, AreDroppedIfTheyDoNotReadAValue) {
  const auto store = std::make_shared<worker::ValueStore>(worker::ValueStoreLimits{1 << 30});
  const auto server = worker::ValueServer::start(store, "127.0.0.1", {}, 1s).value();
  store->hold({}, {}, std::make_shared<const worker::StoredValue>(std::string(100 << 20, 'x')));
  const auto patient_server = worker::ValueServer::start(store, "127.0.0.1", {}, 1h).value();
  const auto earlier_context = new_call();
  const auto earlier_stub = v1::Values::NewStub(proto_access::Credentials().connect(patient_server->address()));
  const auto earlier = earlier_stub->Read(earlier_context.get(), {});
  const auto context = new_call();
  const auto stub = v1::Values::NewStub(proto_access::Credentials().connect(server->address()));
  const auto reader = stub->Read(context.get(), {});
  EXPECT_TRUE(log_.shows("it reads too slowly"));
  for (v1::ValuePiece piece; reader->Read(&piece);) {
  }
  EXPECT_EQ(reader->Finish().error_code(), grpc::StatusCode::CANCELLED);
  for (v1::ValuePiece piece; earlier->Read(&piece);) {
  }
  EXPECT_TRUE(earlier->Finish().ok());
}

TEST_F(SlowPeers, TakeALimitedNumberOfDescriptorsWhileOthersAreServed) {
  constexpr std::size_t kKept = proto_service::Listener::kMaxStrangers;
  proto_descriptors::allow_many();
  start({.idle_timeout = 1h});
  std::deque<SilentPeer> strangers;
  const auto sockets = [] {
    std::size_t count = 0;
    for (const auto& file : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code closed;
      count += std::filesystem::read_symlink(file, closed).string().starts_with("socket:") ? 1 : 0;
    }
    return count;
  };
  const std::size_t before = sockets();
  for (std::size_t i = 0; i < 2 * kKept; ++i) strangers.emplace_back("127.0.0.1", server_->port(), SilentPeer::kTls);
  EXPECT_TRUE(log_in(credentials_of("client")).ok());
  for (std::size_t i = 0; i < kKept; ++i) EXPECT_TRUE(strangers[i].is_closed()) << i;
  // gRPC closes its descriptor a moment after the connection has ended.
  const auto deadline = std::chrono::steady_clock::now() + kDeadline;
  const std::size_t limit = before + strangers.size() + 2 * kKept;
  while (sockets() > limit && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
  EXPECT_LE(sockets(), limit);
}

}  // namespace
}  // namespace penstock::scheduler
