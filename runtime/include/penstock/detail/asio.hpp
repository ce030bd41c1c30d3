// The headers of Asio that the public headers use. They include Asio only through this one.
#pragma once

#if __cplusplus < 202002L
#error "Penstock needs C++20: compile with -std=c++20 or later."
#endif

// Asio declares these global namespaces, and so does Boost.Asio 1.74. With other names, one source can use both libraries.
// If the program has included Asio already, they must keep their names.
#ifndef ASIO_DETAIL_CONFIG_HPP
#define asio_execution_bulk_execute_fn penstock_asio_execution_bulk_execute_fn
#define asio_execution_connect_fn penstock_asio_execution_connect_fn
#define asio_execution_execute_fn penstock_asio_execution_execute_fn
#define asio_execution_schedule_fn penstock_asio_execution_schedule_fn
#define asio_execution_set_done_fn penstock_asio_execution_set_done_fn
#define asio_execution_set_error_fn penstock_asio_execution_set_error_fn
#define asio_execution_set_value_fn penstock_asio_execution_set_value_fn
#define asio_execution_start_fn penstock_asio_execution_start_fn
#define asio_execution_submit_fn penstock_asio_execution_submit_fn
#define asio_prefer_fn penstock_asio_prefer_fn
#define asio_query_fn penstock_asio_query_fn
#define asio_require_fn penstock_asio_require_fn
#define asio_require_concept_fn penstock_asio_require_concept_fn
#endif

// These are all headers that use those names.
#include <asio/execution.hpp>
#include <asio/io_context.hpp>
#include <asio/prefer.hpp>
#include <asio/query.hpp>
#include <asio/require.hpp>
#include <asio/require_concept.hpp>
#include <asio/system_executor.hpp>
#include <asio/thread_pool.hpp>

#undef asio_execution_bulk_execute_fn
#undef asio_execution_connect_fn
#undef asio_execution_execute_fn
#undef asio_execution_schedule_fn
#undef asio_execution_set_done_fn
#undef asio_execution_set_error_fn
#undef asio_execution_set_value_fn
#undef asio_execution_start_fn
#undef asio_execution_submit_fn
#undef asio_prefer_fn
#undef asio_query_fn
#undef asio_require_fn
#undef asio_require_concept_fn

#include "penstock/detail/build_settings.hpp"

#include <asio/any_io_executor.hpp>
#include <asio/associated_cancellation_slot.hpp>
#include <asio/associated_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/awaitable.hpp>
#include <asio/bind_executor.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/execution_context.hpp>
#include <asio/post.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
