# A cluster on one machine, with a scheduler, any number of workers, and the demo. The demo counts the words
# of the files in PENSTOCK_DATA once, and exits. See docs/operate/compose.md.
#
#   docker-compose up --build --scale worker=4

x-base: &base
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-build: &build
  context: ..
  dockerfile: deploy/Dockerfile
  target: demo
  args:
    BASE: ${PENSTOCK_BASE:-debian:12}
    PRESET: ${PENSTOCK_PRESET:-release}

x-environment: &environment
  PENSTOCK_TOKEN: ${PENSTOCK_TOKEN:-} # for programs without an access file

services:
  scheduler:
    <<: *base
    image: penstock-scheduler:${PENSTOCK_TAG:-latest}
    build:
      <<: *build
      target: scheduler
    environment:
      <<: *environment
      PENSTOCK_ACCESS: /var/lib/penstock/access
      PENSTOCK_ADVERTISE: scheduler
      PENSTOCK_DASHBOARD_ALLOWED_HOSTS: ${PENSTOCK_DASHBOARD_ALLOWED_HOSTS:-localhost,scheduler} # and all numeric addresses
    volumes:
      - access:/var/lib/penstock/access
      - worker-access:/var/lib/penstock/worker
      - client-access:/var/lib/penstock/client
    ports:
      - "127.0.0.1:${PENSTOCK_DASHBOARD_PORT:-8787}:8787"
    healthcheck: # the image defines the test
      interval: 2s

  worker:
    <<: *base
    image: penstock-demo:${PENSTOCK_TAG:-latest}
    build: *build
    environment:
      <<: *environment
      PENSTOCK_ACCESS: /var/lib/penstock/worker/worker.json
      PENSTOCK_WORKER_THREADS: ${PENSTOCK_WORKER_THREADS:-1}
      PENSTOCK_WORKER_MAX_VALUE_BYTES: ${PENSTOCK_WORKER_MAX_VALUE_BYTES:-}
    volumes:
      - worker-access:/var/lib/penstock/worker:ro
    stop_grace_period: 14s # six seconds more than PENSTOCK_GRACE, for destructors
    depends_on:
      scheduler:
        condition: service_healthy

  demo:
    <<: *base
    restart: "no"
    image: penstock-demo:${PENSTOCK_TAG:-latest} # Only the worker builds it, because parallel builds of one tag fail.
    entrypoint: [penstock-demo]
    command: [/data]
    environment:
      <<: *environment
      PENSTOCK_ACCESS: /var/lib/penstock/client/client.json
    volumes:
      - client-access:/var/lib/penstock/client:ro
      - type: bind
        source: ${PENSTOCK_DATA:-/usr/share/doc}
        target: /data
        read_only: true
    depends_on:
      scheduler:
        condition: service_healthy
      worker:
        condition: service_started

# The scheduler creates the access files at its first start. Workers and clients see only their own.
volumes:
  access:
  worker-access:
  client-access:
