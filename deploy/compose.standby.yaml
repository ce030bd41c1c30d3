# Adds PostgreSQL and two copies of examples/billing.cpp to compose.yaml. One copy runs, and the other waits as a standby.
#
#   docker-compose -f deploy/compose.yaml -f deploy/compose.standby.yaml up --build
#
# For four shards on six copies, begin with empty volumes, set BILLING_SHARDS=4, and add --scale billing=6.

x-base: &base
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# Only the worker builds this image, because parallel builds of one tag fail.
x-billing: &billing
  image: penstock-billing:${PENSTOCK_TAG:-latest}

services:
  postgres:
    <<: *base
    image: penstock-postgres:${PENSTOCK_TAG:-latest}
    build:
      context: ..
      dockerfile: deploy/postgres/Dockerfile
      args:
        BASE: ${PENSTOCK_BASE:-debian:12}
    volumes:
      - database:/var/lib/penstock/database
      - database-login:/var/lib/penstock/login
    healthcheck: # the image defines the test
      interval: 2s

  billing:
    <<: [*base, *billing]
    deploy:
      replicas: 2
    entrypoint: [example_billing]
    command: [/orders, "postgresql://postgres/streams", "postgresql://postgres/streams", billing, "${BILLING_SHARDS:-1}"]
    environment:
      PENSTOCK_ACCESS: /var/lib/penstock/client/client.json
      PGPASSFILE: /var/lib/penstock/login/pgpass
    volumes:
      - client-access:/var/lib/penstock/client:ro
      - database-login:/var/lib/penstock/login:ro
      - orders:/orders:ro
    depends_on:
      postgres:
        condition: service_healthy
      worker:
        condition: service_started

  worker:
    <<: *billing
    build:
      target: billing
    deploy:
      replicas: 2

  shops:
    <<: [*base, *billing]
    restart: "no"
    entrypoint: [billing-orders.sh, /orders]
    network_mode: none
    volumes:
      - orders:/orders
    depends_on:
      worker:
        condition: service_started

  demo:
    profiles: [words] # so it does not start: these workers lack its program

volumes:
  database:
  database-login:
  orders:
