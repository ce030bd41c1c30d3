# Makes compose.yaml a cluster for programs that run on this machine and upload themselves. compose.sh uses this file.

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
  scheduler:
    environment:
      PENSTOCK_ADVERTISE: 127.0.0.1:${PENSTOCK_PORT:-8786}
      PENSTOCK_TOKEN: "" # so every connection uses TLS
      PENSTOCK_MAX_PROGRAM_BYTES: 1GiB # programs with debug information are large
    ports:
      - "127.0.0.1:${PENSTOCK_PORT:-8786}:8786"

  worker:
    image: penstock-worker:${PENSTOCK_TAG:-latest}
    build:
      context: ..
      target: worker
    command: [--accept-uploads]
    environment:
      <<: *s3
      PENSTOCK_TOKEN: ""
      PENSTOCK_DEFAULT_SCHEDULER: "" # the address in the access file is for the host
    tmpfs: [/tmp]
    deploy:
      replicas: 2

  demo:
    profiles: [words] # so it does not start: these workers lack its program
