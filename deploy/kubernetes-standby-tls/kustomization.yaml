# ../kubernetes-standby with TLS instead of a token. docs/operate/kubernetes.md has the commands.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default
resources:
  - ../kubernetes-standby
components:
  - ../kubernetes-tls/access
