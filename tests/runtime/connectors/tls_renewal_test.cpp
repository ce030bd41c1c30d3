// Tests what the connectors do when certificates change or expire.
#include <filesystem>
#include <fstream>

#include "tests/runtime/connectors/tls_case.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::AllOf;
using ::testing::HasSubstr;

class TlsRenewal : public TlsCase {
 protected:
  // Returns whether a new connection works.
  bool reaches(Running<std::string>& server, const TlsClientOptions& tls) {
    auto sink = stream.pipe(to_tcp("127.0.0.1", server.port, {.reconnect = reconnect(), .tls = tls}));
    stream.emit("arrives");
    const bool has_arrived = server.elements->next() == "arrives";
    sink.destroy();
    return has_arrived;
  }
  static std::string own(const CertificateFiles& files) { return "--own " + files.certificate + " " + files.key; }
};

TEST_F(TlsRenewal, AServerKeepsItsCertificateIfClientsWouldRefuseTheNewOne) {
  auto server = run_tcp({.tls = good.server()});
  const std::pair<CertificateOptions, std::string> cases[] = {{{.last_day = -1}, "has expired"},
                                                              {{.shift = 12 * 24h}, "is not valid yet"},
                                                              {{.usage = "clientAuth"}, "another purpose"},
                                                              {{.curve = "secp256k1"}, "kind of key"}};
  for (const auto& [options, cause] : cases) {
    authority.issue("good", options);
    EXPECT_TRUE(reaches(server, trusting()));
    EXPECT_THAT(logged->next(), AllOf(HasSubstr(cause), HasSubstr("the previous files stay in use")));
  }
}

TEST_F(TlsRenewal, AServerKeepsItsCertificateIfTheNewOneLacksTheIntermediate) {
  const TestAuthority issuing(&authority);
  const CertificateFiles files = issuing.issue("server");
  std::ofstream(files.certificate, std::ios::app) << std::ifstream(issuing.file()).rdbuf();
  auto server = run_tcp({.tls = files.server()});
  issuing.issue("server");
  EXPECT_TRUE(reaches(server, trusting()));
  EXPECT_THAT(logged->next(), HasSubstr("lacks the intermediate certificate"));
}

TEST_F(TlsRenewal, AByteOrderMarkHidesNoCertificateWithoutAWarning) {
  const TempFolder folder;
  const auto write_bundle = [&](const std::string& first, const std::string& second) {
    const char* const mark = "\xEF\xBB\xBF";
    std::ofstream file(folder / "next.pem");
    file << mark << std::ifstream(first).rdbuf();
    if (!second.empty()) file << mark << std::ifstream(second).rdbuf();
    file.close();
    folder.rename("next.pem", "trusted.pem");
  };
  write_bundle(authority.file(), "");
  auto server = run_tcp({.tls = {good.certificate, good.key, folder / "trusted.pem"}});
  write_bundle(TestAuthority().file(), authority.file());
  EXPECT_TRUE(reaches(server, trusting(authority.issue("client"))));
  EXPECT_THAT(logged->next(), AllOf(HasSubstr("byte order mark"), HasSubstr("the previous files stay in use")));
}

TEST_F(TlsRenewal, AByteOrderMarkThatWasThereAtTheStartBlocksNoRenewal) {
  const TempFolder folder;
  std::ofstream(folder / "trusted.pem") << std::ifstream(authority.file()).rdbuf() << "\xEF\xBB\xBF"
                                        << std::ifstream(TestAuthority().file()).rdbuf();
  const CertificateFiles files = authority.issue("server", {.names = "DNS:old.example"});
  auto server = run_tcp({.tls = {files.certificate, files.key, folder / "trusted.pem"}});
  authority.issue("server");
  EXPECT_TRUE(reaches(server, trusting(authority.issue("client"))));
}

TEST_F(TlsRenewal, NewAuthoritiesDoNotWaitForAUsableCertificate) {
  const TestAuthority other;
  const TempFolder folder;
  std::filesystem::copy_file(authority.file(), folder / "trusted.pem");
  auto server = run_tcp({.tls = {good.certificate, good.key, folder / "trusted.pem"}});
  auto removed = python_client("send_and_stay", server.port, own(authority.issue("client")));
  ASSERT_EQ(server.elements->next(100), numbers(0, 100));
  authority.issue("good", {.shift = 12 * 24h});
  std::filesystem::copy_file(other.file(), folder / "next.pem");
  folder.rename("next.pem", "trusted.pem");
  EXPECT_EQ(removed.line(), "sent");
  EXPECT_EQ(removed.line(), "ended");
  EXPECT_TRUE(reaches(server, trusting(other.issue("client"))));
}

TEST_F(TlsRenewal, FilesThatWereNotUsedAreTriedAgainWithoutAChange) {
  auto server = run_tcp({.tls = authority.issue("server", {.names = "DNS:old.example"}).server()});
  authority.issue("server", {.shift = 10 * 24h + 3s});  // begins in 3 s
  EXPECT_TRUE(reaches(server, trusting()));
}

TEST_F(TlsRenewal, AServerThatDemandsCertificatesResumesNoSession) {
  auto server = run_http({.tls = demanding()});
  for (const std::string version : {"2", "3"}) {
    auto client = python_client("resume", server.port, own(authority.issue("client")) + " --version TLSv1_" + version);
    const std::string expected = version == "3" ? "True False" : "False False";  // to_tcp() waits for the ticket
    EXPECT_EQ(client.line(), expected);
    EXPECT_EQ(client.line(), expected);
  }
}

TEST_F(TlsRenewal, AServerEndsAConnectionWhoseCertificateHasExpired) {
  auto server = run_tcp({.tls = demanding()});
  auto client =
      python_client("send_and_stay", server.port, own(authority.issue("client", {.last_day = 0, .shift = 8s})));
  ASSERT_EQ(client.line(), "sent");
  EXPECT_THAT(logged->next(), HasSubstr("the certificate of the client or of its authority has expired"));
  EXPECT_EQ(client.line(), "ended");
  EXPECT_EQ(server.elements->next(100), numbers(0, 100));
}

TEST_F(TlsRenewal, AServerEndsOnlyTheConnectionsOfAnAuthorityThatWasRemoved) {
  const TestAuthority other;
  const TempFolder folder;
  std::ofstream(folder / "trusted.pem") << std::ifstream(authority.file()).rdbuf()
                                        << std::ifstream(other.file()).rdbuf();
  auto server = run_tcp({.tls = {good.certificate, good.key, folder / "trusted.pem"}});
  stream.pipe(to_tcp("127.0.0.1", server.port, {.reconnect = reconnect(), .tls = trusting(authority.issue("client"))}));
  stream.emit("before");
  ASSERT_EQ(server.elements->next(), "before");
  auto removed = python_client("send_and_stay", server.port, own(other.issue("client")));
  ASSERT_EQ(server.elements->next(100), numbers(0, 100));
  std::filesystem::copy_file(authority.file(), folder / "next.pem");
  folder.rename("next.pem", "trusted.pem");
  EXPECT_EQ(removed.line(), "sent");
  EXPECT_EQ(removed.line(), "ended");
  stream.emit("after");
  EXPECT_EQ(server.elements->next(), "after");
  EXPECT_THAT(logged->values(), ElementsAre(HasSubstr("is not from an authority in")));
  EXPECT_THAT(notices->values(), IsEmpty());
}

TEST_F(TlsRenewal, AKeyThatOthersCanReadIsLogged) {
  std::filesystem::permissions(good.key, std::filesystem::perms(0644));
  from_tcp(0, {.tls = good.server()});
  EXPECT_THAT(logged->values(), ElementsAre(HasSubstr("from_tcp(): other users can read the key in " + good.key)));
}

}  // namespace
}  // namespace penstock
