#!/bin/bash
# Usage: billing-orders.sh FOLDER
# Writes a file with orders for each of 16 shops every second, for billing.cpp. It ends after an hour.
set -eu
trap exit TERM INT
mkdir -p "$1"/shop{0..15}
while ((SECONDS < 3600)); do
  for shop in shop{0..15}; do
    for _ in {1..5}; do
      echo "{\"account\": \"$shop-$((RANDOM % 10))\", \"cents\": $RANDOM}"
    done >"$1/$shop/next.tmp"
    mv "$1/$shop/next.tmp" "$1/$shop/${EPOCHREALTIME/[.,]/}.jsonl"
  done
  sleep 1
done
