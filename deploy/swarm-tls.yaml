# Replaces the token of swarm.yaml with TLS. See docs/guide/16-more-machines.md.
#
#   penstock access create --access cluster --advertise scheduler
#   for name in scheduler worker; do docker secret create penstock-$name-1 cluster/$name.json; done
#   PENSTOCK_WORKER_IMAGE=myapp docker stack deploy -c deploy/swarm.yaml -c deploy/swarm-tls.yaml penstock
#
# Swarm cannot change a secret. So after a renewal, create secrets with the next number, and set PENSTOCK_EDITION to it.
version: "3.8"

services:
  scheduler:
    command: [--access, /run/secrets]
    secrets:
      - {source: scheduler, target: scheduler.json}
  worker:
    command: [--access, /run/secrets/penstock]

secrets:
  penstock:
    external: true
    name: penstock-worker-${PENSTOCK_EDITION:-1}
  scheduler:
    external: true
    name: penstock-scheduler-${PENSTOCK_EDITION:-1}
