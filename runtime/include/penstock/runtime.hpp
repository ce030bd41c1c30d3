// Includes the whole local library: streams, nodes, sources and loops. It needs no cluster and no network.
#pragma once

// This comes first, because it checks the settings of the build.
#include "penstock/detail/asio.hpp"

#include "penstock/aggregates.hpp"
#include "penstock/error.hpp"
#include "penstock/failure.hpp"
#include "penstock/log.hpp"
#include "penstock/loop.hpp"
#include "penstock/per_worker.hpp"
#include "penstock/queue.hpp"
#include "penstock/run.hpp"
#include "penstock/source.hpp"
#include "penstock/sources/filenames.hpp"
#include "penstock/sources/from_coroutine.hpp"
#include "penstock/sources/from_iterable.hpp"
#include "penstock/sources/from_periodic.hpp"
#include "penstock/sources/from_process.hpp"
#include "penstock/sources/from_queue.hpp"
#include "penstock/sources/from_textfile.hpp"
#include "penstock/stream.hpp"
#include "penstock/virtual_loop.hpp"
