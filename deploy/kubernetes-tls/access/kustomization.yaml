# Replaces the token of each container with the access file of its role.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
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
        value:
          - name: access
            projected:
              sources:
                - secret: {name: penstock-scheduler}
                - secret: {name: penstock-client, optional: true} # for the program `penstock` in this pod
  - target: {kind: Deployment, name: penstock-worker}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/env/0/name, value: PENSTOCK_TOKEN}
      - op: replace
        path: /spec/template/spec/containers/0/env/0
        value: {name: PENSTOCK_ACCESS, value: /run/penstock}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: access, mountPath: /run/penstock, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: access, secret: {secretName: penstock-worker}}
  - target: {kind: ScaledJob, name: penstock-extra-worker}
    patch: |
      - {op: test, path: /spec/jobTargetRef/template/spec/containers/0/env/0/name, value: PENSTOCK_TOKEN}
      - op: replace
        path: /spec/jobTargetRef/template/spec/containers/0/env/0
        value: {name: PENSTOCK_ACCESS, value: /run/penstock}
      - op: add
        path: /spec/jobTargetRef/template/spec/containers/0/volumeMounts/-
        value: {name: access, mountPath: /run/penstock, readOnly: true}
      - op: add
        path: /spec/jobTargetRef/template/spec/volumes/-
        value: {name: access, secret: {secretName: penstock-worker}}
      - {op: replace, path: /spec/triggers/0/metadata/url, value: "https://penstock-scheduler.default.svc:8787/metrics"}
  - target: {kind: TriggerAuthentication, name: penstock-metrics} # from version 2.18, KEDA also needs ../keda-authority.yaml
    patch: |
      - op: replace
        path: /spec/secretTargetRef
        value:
          - {parameter: token, name: penstock-scheduler, key: metrics.token}
          - {parameter: ca, name: penstock-scheduler, key: authority.pem}
  - target: {labelSelector: penstock=program} # a program and its own worker
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/env/0/name, value: PENSTOCK_TOKEN}
      - op: replace
        path: /spec/template/spec/containers/0/env/0
        value: {name: PENSTOCK_ACCESS, value: /run/penstock}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: client-access, mountPath: /run/penstock, readOnly: true}
      - {op: test, path: /spec/template/spec/initContainers/0/env/0/name, value: PENSTOCK_TOKEN}
      - op: replace
        path: /spec/template/spec/initContainers/0/env/0
        value: {name: PENSTOCK_ACCESS, value: /run/penstock}
      - op: add
        path: /spec/template/spec/initContainers/0/volumeMounts/-
        value: {name: worker-access, mountPath: /run/penstock, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: client-access, secret: {secretName: penstock-client}}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: worker-access, secret: {secretName: penstock-worker}}
