# Runs your program once, on the cluster of ../kubernetes and with the image of its workers. See docs/operate/kubernetes.md.
#
#   kubectl create -k deploy/kubernetes-job
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default
resources:
  - ../kubernetes
  - job.yaml
replacements:
  - source: {kind: Deployment, name: penstock-worker, fieldPath: spec.template.spec.containers.0.image}
    targets:
      - select: {kind: Job}
        fieldPaths: [spec.template.spec.containers.0.image, spec.template.spec.initContainers.0.image]
patches:
  - target: {labelSelector: penstock!=program} # leaves the cluster out of the result
    patch: |
      kind: any
      metadata:
        name: any
        annotations: {config.kubernetes.io/local-config: "true"}
