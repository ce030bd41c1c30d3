# Makes compose.yaml build the CMake project in PENSTOCK_PROJECT, and run its program and its workers.
# compose.sh uses this file, and sets the variables that have no default.

x-penstock: &penstock
  context: ..
  dockerfile: deploy/Dockerfile
  args:
    BASE: ${PENSTOCK_BASE:-debian:12}
    PRESET: ${PENSTOCK_PRESET:-release}

x-program: &program
  image: ${COMPOSE_PROJECT_NAME}-program:${PENSTOCK_TAG:-latest}
  build:
    context: ${PENSTOCK_PROJECT}
    dockerfile: ${PENSTOCK_DEPLOY:?start this file with deploy/compose.sh}/project/Dockerfile
    target: program
    args:
      TAG: ${PENSTOCK_TAG:-latest}
      COMPONENTS: ${PENSTOCK_COMPONENTS:-}
      PACKAGES: ${PENSTOCK_PACKAGES:-}
      PROGRAM: ${PENSTOCK_PROGRAM:-}
      CMAKE_OPTIONS: ${PENSTOCK_CMAKE_OPTIONS:-}
  user: "${PENSTOCK_USER}"
  working_dir: ${PENSTOCK_DATA}
  tmpfs: [/tmp]

# The folder has the same path as on the host, so paths in arguments and in a state stay valid.
x-data: &data
  type: bind
  source: ${PENSTOCK_DATA}
  target: ${PENSTOCK_DATA}

# These settings for S3 have no value, so the containers get them only if they are set on this machine.
x-s3: &s3
  AWS_ACCESS_KEY_ID:
  AWS_SECRET_ACCESS_KEY:
  AWS_SESSION_TOKEN:
  AWS_REGION:
  AWS_DEFAULT_REGION:
  AWS_ENDPOINT_URL:
  AWS_ENDPOINT_URL_S3:
  AWS_MAX_ATTEMPTS:
  PENSTOCK_S3_CREDENTIALS:

services:
  program:
    <<: *program
    restart: "${PENSTOCK_RESTART}"
    stop_grace_period: 60s # for the elements in flight and the last snapshot
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    entrypoint: [/opt/program/run]
    command: ${PENSTOCK_ARGUMENTS:-}
    environment:
      <<: *s3
      PENSTOCK_ACCESS: /var/lib/penstock/client/client.json
      PENSTOCK_STATE_FOLDER: /var/lib/penstock/state
    volumes:
      - client-access:/var/lib/penstock/client:ro
      - state:/var/lib/penstock/state
      - *data
    depends_on:
      scheduler:
        condition: service_healthy
      worker:
        condition: service_started

  worker:
    <<: *program
    environment: *s3
    volumes:
      - *data
    deploy:
      replicas: 2

  scheduler:
    user: "${PENSTOCK_USER}"

  demo:
    profiles: [words] # so it does not start: these workers lack its program

  # project/Dockerfile begins with the images of the next two services.
  compiler:
    profiles: [setup]
    image: penstock-compiler:${PENSTOCK_TAG:-latest}
    build:
      <<: *penstock
      target: sdk

  runtime:
    profiles: [setup]
    image: penstock-worker:${PENSTOCK_TAG:-latest}
    build:
      <<: *penstock
      target: worker

  # compose.sh runs project/prepare-volumes.sh here.
  owner:
    profiles: [setup]
    image: penstock-scheduler:${PENSTOCK_TAG:-latest} # a new volume gets its links from this image
    user: "0"
    network_mode: none
    working_dir: /var/lib/penstock
    entrypoint: [bash, -c]
    volumes:
      - access:/var/lib/penstock/access
      - worker-access:/var/lib/penstock/worker
      - client-access:/var/lib/penstock/client
      - state:/var/lib/penstock/state

volumes:
  state:
