# The cluster of ../kubernetes with TLS instead of a token. See docs/operate/engines.md.
#
#   penstock access create --access cluster --advertise penstock-scheduler.default.svc
#   kubectl -n default create secret generic penstock-scheduler \
#     --from-file=cluster/scheduler.json,cluster/revoked.txt,cluster/metrics.token,cluster/authority.pem
#   kubectl -n default create secret generic penstock-worker --from-file=cluster/worker.json
#   kubectl apply -k deploy/kubernetes-tls
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default
resources:
  - ../kubernetes
  - metrics-login.yaml # needs KEDA; remove this line for a fixed number of workers
patches:
  - target: {kind: Deployment, name: penstock-scheduler}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/env/0/name, value: PENSTOCK_TOKEN}
      - op: replace
        path: /spec/template/spec/containers/0/env/0
        value: {name: PENSTOCK_ACCESS, value: /run/penstock}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts
        value: [{name: access, mountPath: /run/penstock, readOnly: true}]
      - op: add
        path: /spec/template/spec/volumes
        value: [{name: access, secret: {secretName: penstock-scheduler}}]
  - target: {kind: Deployment, name: penstock-worker}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/env/0/name, value: PENSTOCK_TOKEN}
      - op: replace
        path: /spec/template/spec/containers/0/env/0
        value: {name: PENSTOCK_ACCESS, value: /run/penstock}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts
        value: [{name: access, mountPath: /run/penstock, readOnly: true}]
      - op: add
        path: /spec/template/spec/volumes
        value: [{name: access, secret: {secretName: penstock-worker}}]
  - target: {kind: ScaledJob, name: penstock-extra-worker}
    patch: |
      - {op: test, path: /spec/jobTargetRef/template/spec/containers/0/env/0/name, value: PENSTOCK_TOKEN}
      - op: replace
        path: /spec/jobTargetRef/template/spec/containers/0/env/0
        value: {name: PENSTOCK_ACCESS, value: /run/penstock}
      - op: add
        path: /spec/jobTargetRef/template/spec/containers/0/volumeMounts
        value: [{name: access, mountPath: /run/penstock, readOnly: true}]
      - op: add
        path: /spec/jobTargetRef/template/spec/volumes
        value: [{name: access, secret: {secretName: penstock-worker}}]
      - {op: replace, path: /spec/triggers/0/metadata/url, value: "https://penstock-scheduler.default.svc:8787/metrics"}
      - {op: add, path: /spec/triggers/0/metadata/authMode, value: bearer}
      - {op: add, path: /spec/triggers/0/authenticationRef, value: {name: penstock-metrics}}
