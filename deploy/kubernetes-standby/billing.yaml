apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
spec:
  replicas: 2 # the number of shards, and at least one standby
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0} # a new copy waits before an old one stops
  minReadySeconds: 5
  selector:
    matchLabels: {app: billing}
  template:
    metadata:
      labels: {app: billing}
    spec:
      enableServiceLinks: false # their variables could be taken for options
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: billing}
      containers:
        - name: billing
          image: penstock-demo
          command: [example_billing, /orders, $(DATABASE), $(DATABASE), billing, $(SHARDS)]
          env:
            - {name: SHARDS, value: "1"}
            - name: DATABASE
              valueFrom:
                secretKeyRef: {name: billing, key: database}
            - name: PGPASSWORD
              valueFrom:
                secretKeyRef: {name: billing, key: password}
            - name: PENSTOCK_TOKEN
              valueFrom:
                secretKeyRef: {name: penstock, key: token}
            - {name: PENSTOCK_SCHEDULER, value: "penstock-scheduler:8786"}
            - {name: PENSTOCK_DASHBOARD_PORT, value: "8787"} # for the probes
          # The probes ask the program's own Dashboard, which listens only inside the pod. A standby is ready, because a
          # rollout would otherwise wait forever. An outage of PostgreSQL fails no probe, because a restart would not help.
          startupProbe:
            exec: {command: [penstock-check-health]}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          readinessProbe:
            exec: {command: [penstock-check-health]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [penstock-check-health]}
            timeoutSeconds: 5
          volumeMounts:
            - {name: orders, mountPath: /orders, readOnly: true}
          resources:
            requests: {cpu: 500m, memory: 1Gi} # a standby needs as much once it takes over
            limits: {memory: 1Gi}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
      volumes:
        - name: orders
          persistentVolumeClaim: {claimName: orders, readOnly: true}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: billing
spec:
  maxUnavailable: 1 # at most the number of standbys
  selector:
    matchLabels: {app: billing}
