apiVersion: apps/v1
kind: Deployment
metadata:
  name: penstock-scheduler
spec:
  replicas: 1
  strategy:
    type: Recreate # two schedulers would be two clusters
  selector:
    matchLabels: {app: penstock-scheduler}
  template:
    metadata:
      labels: {app: penstock-scheduler}
    spec:
      enableServiceLinks: false # their variables could be taken for options
      automountServiceAccountToken: false
      containers:
        - name: scheduler
          image: penstock-scheduler
          env:
            - name: PENSTOCK_TOKEN
              valueFrom:
                secretKeyRef: {name: penstock, key: token}
          ports:
            - {name: cluster, containerPort: 8786}
            - {name: dashboard, containerPort: 8787}
          readinessProbe:
            httpGet: {path: /health, port: dashboard}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /health, port: dashboard}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 200m, memory: 512Mi}
            limits: {cpu: "2", memory: 4Gi}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
---
apiVersion: v1
kind: Service
metadata:
  name: penstock-scheduler
spec:
  selector: {app: penstock-scheduler}
  ports:
    - {name: cluster, port: 8786, targetPort: cluster}
    - {name: dashboard, port: 8787, targetPort: dashboard}
