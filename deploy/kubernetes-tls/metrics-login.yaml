# Lets KEDA read /metrics. If your version ignores `ca` beside a token, add authority.pem to the authorities of KEDA.
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: penstock-metrics
spec:
  secretTargetRef:
    - {parameter: token, name: penstock-scheduler, key: metrics.token}
    - {parameter: ca, name: penstock-scheduler, key: authority.pem}
