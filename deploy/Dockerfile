# The images of a cluster. Build them in the root of the repository:
#
#   docker build -f deploy/Dockerfile --target scheduler -t penstock-scheduler .
#
# Targets:
# - sdk: the compiler, headers and libraries for building applications
# - scheduler
# - worker
# - demo: a worker with the program of the demo
# - billing: a worker with examples/billing.cpp, for compose.standby.yaml
#
# BASE can be any image of Debian 12.
ARG BASE=debian:12
# ON also builds penstock::net, kafka, mqtt, schemas and s3, which takes some minutes.
ARG CONNECTORS=OFF

# Debian's packages come first, because they change least often.
FROM $BASE AS tools
WORKDIR /usr/src/penstock
COPY deploy/packages.txt deploy/install-packages.sh deploy/
ARG CONNECTORS
RUN deploy/install-packages.sh "$([ "$CONNECTORS" = OFF ] && echo cluster || echo build)" \
 && apt-get clean && rm -rf /var/lib/apt/lists/*

FROM $BASE AS runtime
COPY deploy/packages.txt deploy/install-packages.sh /tmp/deploy/
RUN /tmp/deploy/install-packages.sh run \
 && apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/deploy \
 && useradd --system --uid 10001 --user-group --no-create-home --home-dir /nonexistent penstock \
 && install -d -o penstock -g penstock -m 700 /var/lib/penstock/access /var/lib/penstock/worker /var/lib/penstock/client
USER 10001
WORKDIR /
STOPSIGNAL SIGTERM

# The build folder stays, because project/Dockerfile adds components to it.
FROM tools AS sdk
COPY . .
ARG CONNECTORS
# The preset "demo" compiles in half of the time.
ARG PRESET=release
RUN cmake --preset $PRESET -DPENSTOCK_BUILD_TESTS=OFF -DPENSTOCK_BUILD_BENCHMARKS=OFF \
      -DPENSTOCK_BUILD_CONNECTORS=$CONNECTORS -DPENSTOCK_BUILD_S3=$CONNECTORS -DPENSTOCK_BUILD_POSTGRES=ON \
 && cmake --build --preset $PRESET --target penstock-scheduler penstock-worker penstock-cli penstock-demo \
      penstock_stream_dashboard penstock_formats penstock_persist penstock-connectors example_billing \
      $([ "$CONNECTORS" = OFF ] || echo penstock_s3) \
 && cmake --install build/$PRESET --strip \
 && strip --strip-debug -o /usr/local/bin/penstock-demo build/$PRESET/examples/demo/penstock-demo \
 && strip --strip-debug -o /usr/local/bin/example_billing build/$PRESET/examples/example_billing

# Listens on all addresses of its container, so it requires PENSTOCK_ACCESS or PENSTOCK_TOKEN.
FROM runtime AS scheduler
COPY deploy/check-health.sh /usr/local/bin/penstock-check-health
COPY --from=sdk /usr/local/bin/penstock-scheduler /usr/local/bin/penstock /usr/local/bin/
# With these links, workers and clients can mount a volume that has only their own file.
RUN ln -s ../worker/worker.json ../client/client.json /var/lib/penstock/access
# PENSTOCK_SCHEDULER is for the program `penstock`.
ENV PENSTOCK_ADDRESS=0.0.0.0 PENSTOCK_DASHBOARD_ADDRESS=0.0.0.0 PENSTOCK_DASHBOARD_PORT=8787 PENSTOCK_SCHEDULER=127.0.0.1
EXPOSE 8786 8787
HEALTHCHECK --interval=5s --timeout=3s --retries=3 CMD ["penstock-check-health"]
ENTRYPOINT ["penstock-scheduler"]

# Runs the program in PENSTOCK_APP, or the libraries in PENSTOCK_LOAD.
FROM runtime AS worker
COPY --from=sdk /usr/local/bin/penstock-worker /usr/local/bin/
COPY deploy/check-health.sh /usr/local/bin/penstock-check-health
# While the two variables are equal, the address in an access file is tried first.
ENV PENSTOCK_SCHEDULER=scheduler:8786 PENSTOCK_DEFAULT_SCHEDULER=scheduler:8786
ENTRYPOINT ["penstock-worker"]

FROM worker AS billing
COPY --from=sdk /usr/local/bin/example_billing /usr/local/bin/penstock /usr/local/bin/
COPY examples/billing-orders.sh /usr/local/bin/
USER 0
RUN install -d -o penstock /orders
USER 10001
ENV PENSTOCK_APP=/usr/local/bin/example_billing

FROM worker AS demo
COPY --from=sdk /usr/local/bin/penstock-demo /usr/local/bin/
ENV PENSTOCK_APP=/usr/local/bin/penstock-demo
