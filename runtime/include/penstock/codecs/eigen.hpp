// Lets Eigen::Matrix and Eigen::Array travel to and from workers.
//
// They may have a fixed or a dynamic size, and any real or complex element type. Between processes on one machine, a
// large matrix travels in shared memory.
//
// Include this header before the first use of such a matrix in scatter() or submit(). A function must return a matrix,
// not an expression: name the return type, or call eval().
#pragma once

#include <Eigen/Core>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/codec.hpp"

namespace penstock {
namespace detail {

// Encodes a matrix as its numbers of rows and columns, followed by the bytes of its elements.
template <class Matrix>
struct EigenCodec {
  using Scalar = typename Matrix::Scalar;
  static_assert(std::is_arithmetic_v<typename Matrix::RealScalar>,
                "an Eigen matrix must have real or complex elements");
  // This promises that the encoded bytes belong to the matrix itself. LargeRuns::note() can then remember where a large
  // array is, so that it is copied only once, into shared memory. It returns false if the bytes must be appended.
  static constexpr bool kHasNoTemporaries = true;

  static void encode(const Matrix& matrix, std::string& out) {
    penstock::encode(static_cast<std::int64_t>(matrix.rows()), out);
    penstock::encode(static_cast<std::int64_t>(matrix.cols()), out);
    const std::string_view bytes(reinterpret_cast<const char*>(matrix.data()), bytes_of(matrix));
    if (!LargeRuns::note(bytes, out)) out.append(bytes);
  }

  static bool decode(Decoder& in, Matrix& matrix) {
    std::int64_t rows = 0;
    std::int64_t columns = 0;
    if (!in.read(rows) || !in.read(columns)) return false;
    if (!fits(rows, Matrix::RowsAtCompileTime, Matrix::MaxRowsAtCompileTime) ||
        !fits(columns, Matrix::ColsAtCompileTime, Matrix::MaxColsAtCompileTime)) {
      return in.fail("an Eigen matrix has a size that its type does not allow");
    }
    if (columns > 0 && rows > static_cast<std::int64_t>(in.left() / sizeof(Scalar)) / columns) {
      return in.fail("an Eigen matrix has fewer bytes than its size says");
    }
    matrix.resize(rows, columns);
    return in.bytes(matrix.data(), bytes_of(matrix));
  }

  static std::string signature() {
    return (Matrix::IsRowMajor ? "Eigen rows " : "Eigen columns ") + signature_of<Scalar>();
  }

 private:
  static std::size_t bytes_of(const Matrix& matrix) { return static_cast<std::size_t>(matrix.size()) * sizeof(Scalar); }
  // Returns whether the type allows this size in one dimension, given its fixed and its maximum size there.
  static bool fits(std::int64_t size, int fixed, int most) {
    return size >= 0 && (fixed == Eigen::Dynamic || size == fixed) && (most == Eigen::Dynamic || size <= most);
  }
};

}  // namespace detail

template <class T, int... kShape>
struct Codec<Eigen::Matrix<T, kShape...>> : detail::EigenCodec<Eigen::Matrix<T, kShape...>> {};
template <class T, int... kShape>
struct Codec<Eigen::Array<T, kShape...>> : detail::EigenCodec<Eigen::Array<T, kShape...>> {};

}  // namespace penstock
