# Replaces the token of swarm.yaml with TLS. See docs/operate/cluster-managers.md.
#
#   penstock access create --access cluster --advertise scheduler
#   for file in scheduler.json worker.json revoked.txt; do docker secret create penstock-$file-1 cluster/$file; done
#   PENSTOCK_WORKER_IMAGE=myapp docker stack deploy -c deploy/swarm.yaml -c deploy/swarm-tls.yaml penstock
#
# Swarm cannot change a secret. After `renew` or `revoke`, create secrets with the next number, and set PENSTOCK_EDITION.
version: "3.8"

services:
  scheduler:
    command: [--access, /run/secrets]
    secrets:
      - {source: scheduler, target: scheduler.json}
      - {source: revoked, target: revoked.txt}
  worker:
    command: [--access, /run/secrets/penstock]

secrets:
  penstock:
    external: true
    name: penstock-worker.json-${PENSTOCK_EDITION:-1}
  scheduler:
    external: true
    name: penstock-scheduler.json-${PENSTOCK_EDITION:-1}
  revoked:
    external: true
    name: penstock-revoked.txt-${PENSTOCK_EDITION:-1}
