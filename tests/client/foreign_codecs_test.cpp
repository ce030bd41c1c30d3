#include <gtest/gtest.h>

#include <complex>
#include <penstock/codecs/eigen.hpp>
#include <penstock/codecs/nlohmann_json.hpp>
#include <penstock/codecs/opencv.hpp>

#include "proto/values/shared_bytes.hpp"

namespace penstock {
namespace {

// Also checks that no shorter encoding is accepted.
template <class T>
T sent(const T& value) {
  std::string bytes;
  encode(value, bytes);
  T copy;
  for (std::size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode(bytes.substr(0, size), copy).ok());
  EXPECT_TRUE(decode(bytes, copy).ok());
  return copy;
}

bool are_same(const cv::Mat& a, const cv::Mat& b) {
  return a.type() == b.type() && a.size == b.size && cv::norm(a, b, cv::NORM_INF) == 0;
}

TEST(ForeignCodecs, CopyMatricesOfOpenCv) {
  cv::Mat colours(5, 7, CV_16UC3);
  cv::Mat cube(std::vector{2, 3, 4}, CV_32F);
  cv::randu(colours, 0, 1000);
  cv::randu(cube, 0, 1);
  for (const cv::Mat& matrix : {colours, colours(cv::Rect(1, 2, 3, 2)), cube})
    EXPECT_TRUE(are_same(sent(matrix), matrix));
  EXPECT_TRUE(sent(cv::Mat()).empty());
  EXPECT_EQ(sent(cv::Mat_<double>(2, 2, 1.5))(1, 1), 1.5);
}

TEST(ForeignCodecs, CopyMatricesOfEigen) {
  const Eigen::MatrixXd matrix{{1, 2, 3}, {4, 5, 6}};
  EXPECT_TRUE(sent(matrix) == matrix);
  EXPECT_EQ(sent(Eigen::Array2cf(std::complex(1.F, 2.F), std::complex(3.F, 4.F)))[1].imag(), 4);
  std::string bytes;
  encode(matrix, bytes);
  Eigen::Matrix2d fixed;
  EXPECT_FALSE(decode(bytes, fixed).ok());
}

TEST(ForeignCodecs, CopyJson) {
  const nlohmann::json value{{"a", {1, -2, 0.1, nullptr}}, {"b", "\xFF"}, {"c", nlohmann::json::binary({1, 2}, 7)}};
  EXPECT_TRUE(sent(value) == value);
}

TEST(ForeignCodecs, RefuseJsonThatWouldUseUpTheStack) {
  // In CBOR, these bytes begin an array, a map, a tag, and an array, a text and a binary value without a length.
  for (const std::string level : {"\x81", "\xA1\x60", "\xC6", "\x9F", "\x7F", "\x5F"}) {
    std::string cbor;
    for (int i = 0; i < 1'000'000; ++i) cbor += level;
    std::string bytes;
    encode(cbor, bytes);
    nlohmann::json value;
    EXPECT_FALSE(decode(bytes, value).ok());
  }
  const auto deepest = nlohmann::json::parse(std::string(1024, '[') + std::string(1024, ']'));
  EXPECT_TRUE(sent(deepest) == deepest);
  std::string bytes;
  EXPECT_THROW(encode(nlohmann::json::array({deepest}), bytes), std::invalid_argument);
}

TEST(ForeignCodecs, WriteLargeMatricesIntoSharedMemory) {
  proto_values::share_large_values();
  cv::Mat image(1000, 1000, CV_8UC3);
  cv::randu(image, 0, 255);
  const detail::Payload payload = detail::encoded_payload(image);
  cv::Mat copy;
  EXPECT_TRUE(payload.memory() != nullptr && decode(payload.view(), copy).ok() && are_same(copy, image));
  Eigen::MatrixXd matrix(500, 500);
  matrix.setZero();
  EXPECT_NE(detail::encoded_payload(matrix).memory(), nullptr);
}

}  // namespace
}  // namespace penstock
