// The compiled part of Asio's TLS. It has an object file of its own, so that a program can have its own copy instead.
#include <asio/ssl/impl/src.hpp>
