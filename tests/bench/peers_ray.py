#!/usr/bin/env python3
"""Measures Ray. Prints one line of JSON.

    peers_ray.py tasks|latency|futures|chain|bytes|sizes [COUNT]

These are the measurements of peers.py that Ray has an equivalent for: two worker processes of one thread each.
Ray runs in a network namespace with only loopback: see loopback.py.
"""

import json
import os
import sys
import time

import loopback
import peers


def start_cluster():
    loopback.enter()
    import ray

    ray.init(num_cpus=peers.WORKERS, include_dashboard=False, log_to_driver=False, logging_level="ERROR",
             object_store_memory=2 << 30)
    return ray


def map_and_gather(ray, task, count):
    result = ray.get([task.remote(i) for i in range(count)])
    peers.expect(result == list(range(1, count + 1)), "map and gather")


def measure_tasks(count):
    ray = start_cluster()
    increment = ray.remote(peers.increment)
    map_and_gather(ray, increment, 200)
    return peers.timed(count, lambda: map_and_gather(ray, increment, count))


def measure_latency(count):
    ray = start_cluster()
    increment = ray.remote(peers.increment)
    return peers.latencies(count, lambda i: ray.get(increment.remote(i)))


def complete_all(ray, task, count):
    waiting, total = [task.remote(i) for i in range(count)], 0
    while waiting:
        done, waiting = ray.wait(waiting, num_returns=min(100, len(waiting)))
        total += sum(ray.get(done))
    peers.expect(total == count * (count + 1) // 2, "wait")


def measure_futures(count):
    ray = start_cluster()
    increment = ray.remote(peers.increment)
    complete_all(ray, increment, 200)
    return peers.timed(count, lambda: complete_all(ray, increment, count))


def measure_chain(count):
    ray = start_cluster()
    filled, stepped, first_byte = map(ray.remote, (peers.filled, peers.stepped, peers.first_byte))

    def run(chains):
        ends = []
        for i in range(chains):
            value = filled.remote(i)
            for _ in range(peers.CHAIN_STEPS):
                value = stepped.remote(value)
            ends.append(first_byte.remote(value))
        peers.expect(ray.get(ends) == [ord("a") + i % 26 + peers.CHAIN_STEPS for i in range(chains)], "chain")

    run(10)
    return peers.timed(count, lambda: run(count))


def measure_bytes(count):
    ray = start_cluster()
    same = ray.remote(lambda value: value)
    sent = os.urandom(peers.MESSAGE_BYTES)
    peers.expect(ray.get(same.remote(sent)) == sent, "bytes")
    start = time.perf_counter()
    for _ in range(count):
        peers.expect(len(ray.get(same.remote(sent))) == len(sent), "bytes")
    seconds = time.perf_counter() - start
    return {"count": count, "seconds": seconds, "gib_per_second": 2 * count * peers.MESSAGE_BYTES / 2**30 / seconds}


def measure_sizes(_):
    ray = start_cluster()
    same = ray.remote(lambda value: value)
    peers.sizes(lambda value: ray.get(same.remote(value)), lambda value: ray.get(ray.put(value)))


MEASUREMENTS = {
    "tasks": (measure_tasks, 5000),
    "latency": (measure_latency, 500),
    "futures": (measure_futures, 10_000),
    "chain": (measure_chain, 200),
    "bytes": (measure_bytes, 4),
    "sizes": (measure_sizes, 1),
}


if __name__ == "__main__":
    sys.exit(peers.run(MEASUREMENTS, sys.argv[1:], __doc__))
