// Schemas and change events: reads and writes Avro and Protobuf with a schema registry, and follows Debezium's topics.
//
// Include this header, and link penstock::schemas (the CMake component `schemas`). It has schemas/registry.hpp,
// schemas/avro.hpp, schemas/protobuf.hpp, schemas/debezium.hpp, table.hpp and decimal.hpp.
//
// Example:
//
//   const penstock::Registry registry("http://localhost:8081");
//   const auto orders = order_topic.map(penstock::parse_change<Order>, registry).table(&Order::id);
#pragma once

#include "penstock/decimal.hpp"
#include "penstock/schemas/avro.hpp"
#include "penstock/schemas/debezium.hpp"
#include "penstock/schemas/protobuf.hpp"
#include "penstock/schemas/registry.hpp"
#include "penstock/table.hpp"
