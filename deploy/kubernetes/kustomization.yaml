# A cluster on Kubernetes, with a token. ../kubernetes-tls adds TLS. See docs/operate/engines.md.
#
#   kubectl -n default create secret generic penstock --from-file=token=<(openssl rand -hex 16 | tr -d '\n')
#   kubectl apply -k deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default # also in the URL in scaled-workers.yaml
resources:
  - scheduler.yaml
  - workers.yaml
  - scaled-workers.yaml # needs KEDA 2.14 or newer; remove this line for a fixed number of workers
images:
  - name: penstock-scheduler
    newName: penstock-scheduler # your registry's name for it
  - name: penstock-worker
    newName: penstock-demo # the image with your program
