// Lets cv::Mat and cv::Mat_<T> travel to and from workers.
//
// A matrix may have any type and any number of dimensions, and may be a part of a larger one. The receiver gets a
// continuous matrix that it may change. Between processes on one machine, a large matrix travels in shared memory.
//
// Include this header before the first use of such a matrix in scatter() or submit(), and link opencv_core.
#pragma once

#include <algorithm>
#include <cstddef>
#include <opencv2/core.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/codec.hpp"

namespace penstock {

template <>
struct Codec<cv::Mat> {
  static constexpr bool kHasNoTemporaries = true;
  static constexpr std::size_t kMaxDimensions = 32;  // CV_MAX_DIM, which is only in the C interface

  static void encode(const cv::Mat& matrix, std::string& out) {
    penstock::encode(matrix.type(), out);
    penstock::encode(std::vector<int>(matrix.size.p, matrix.size.p + matrix.dims), out);
    if (matrix.empty()) return;
    // The elements follow without gaps. A part of a larger matrix has gaps in memory, so the iterator visits its
    // continuous pieces, which OpenCV calls planes.
    const cv::Mat* matrices[] = {&matrix, nullptr};
    uchar* plane = nullptr;
    cv::NAryMatIterator planes(matrices, &plane);
    for (std::size_t i = 0; i < planes.nplanes; ++i, ++planes) {
      const std::string_view bytes(reinterpret_cast<const char*>(plane), planes.size * matrix.elemSize());
      // note() remembers where a large array is, so that it is copied only once, into shared memory. That is safe
      // because the bytes belong to the matrix itself, as kHasNoTemporaries promises.
      if (!detail::LargeRuns::note(bytes, out)) out.append(bytes);
    }
  }

  static bool decode(Decoder& in, cv::Mat& matrix) {
    int type = 0;
    std::vector<int> sizes;
    if (!in.read(type) || !in.read(sizes)) return false;
    const auto is_negative = [](int size) { return size < 0; };
    if (type != CV_MAT_TYPE(type) || sizes.size() > kMaxDimensions || std::ranges::any_of(sizes, is_negative)) {
      return in.fail("invalid type or size of a cv::Mat");
    }
    // The size is computed as a double, so that the product of invalid sizes cannot wrap around.
    double bytes = sizes.empty() ? 0 : CV_ELEM_SIZE(type);
    for (const int size : sizes) bytes *= size;
    if (bytes > static_cast<double>(in.left())) return in.fail("a cv::Mat has fewer bytes than its size says");
    matrix = sizes.empty() ? cv::Mat() : cv::Mat(sizes, type);
    return in.bytes(matrix.data, static_cast<std::size_t>(bytes));
  }

  static std::string signature() { return "cv::Mat"; }
};

template <class T>
struct Codec<cv::Mat_<T>> : Codec<cv::Mat> {
  static bool decode(Decoder& in, cv::Mat_<T>& matrix) {
    cv::Mat any;
    if (!Codec<cv::Mat>::decode(in, any)) return false;
    if (!any.empty() && any.type() != cv::traits::Type<T>::value) return in.fail("a cv::Mat_ has another element type");
    matrix = any;
    return true;
  }
};

}  // namespace penstock
