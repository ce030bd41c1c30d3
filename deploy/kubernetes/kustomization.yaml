# A cluster on Kubernetes, with a token. ../kubernetes-tls adds TLS. See docs/operate/kubernetes.md.
#
#   kubectl -n default create secret generic penstock --from-file=token=<(openssl rand -hex 16 | tr -d '\n')
#   kubectl apply -k deploy/kubernetes
#   kubectl -n default rollout status deployment/penstock-scheduler
#
# The dashboard has a login. These commands print a link, and make it work on your machine:
#
#   kubectl -n default exec deployment/penstock-scheduler -- penstock dashboard
#   kubectl -n default port-forward service/penstock-scheduler 8787
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default # also in the URL in scaled-workers.yaml
resources:
  - scheduler.yaml
  - workers.yaml
  # - scaled-workers.yaml # more workers while tasks wait; needs KEDA 2.14 or newer
images:
  - name: penstock-scheduler
    newName: penstock-scheduler # your registry's name for it
    newTag: "1"
  - name: penstock-worker
    newName: penstock-demo # the image with your program
    newTag: "1" # give each build a new tag
