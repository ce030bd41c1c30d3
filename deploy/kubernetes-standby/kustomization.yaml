# Adds the copies of examples/billing.cpp to ../kubernetes, which says how to create its token. They need your PostgreSQL
# server, and a claim named "orders" that many nodes can read. See docs/operate/kubernetes.md.
#
#   kubectl -n default create secret generic billing --from-literal=database=postgresql://USER@HOST/streams --from-file=password
#   kubectl apply -k deploy/kubernetes-standby
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default
resources:
  - ../kubernetes
  - billing.yaml
images:
  - name: penstock-demo
    newName: penstock-billing # the image with your program, for the copies and the workers
    newTag: "1" # give each build a new tag
replacements: # whatever image ../kubernetes gives them
  - source: {kind: Deployment, name: billing, fieldPath: spec.template.spec.containers.0.image}
    targets:
      - select: {kind: Deployment, name: penstock-worker}
        fieldPaths: [spec.template.spec.containers.0.image]
      - select: {kind: ScaledJob, name: penstock-extra-worker}
        fieldPaths: [spec.jobTargetRef.template.spec.containers.0.image]
