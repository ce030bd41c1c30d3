apiVersion: batch/v1
kind: Job
metadata:
  name: penstock-job
  labels: {penstock: program}
spec:
  backoffLimit: 0 # raise it if the program uses persist(), or may repeat its output
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false # their variables could be taken for options
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60 # for the program, and then for its worker
      initContainers:
        # A worker of the same build, which stops after the program. No rollout can take it away.
        # With a startup probe, a Job that cannot connect would wait forever instead of failing.
        - name: worker
          image: penstock-worker
          restartPolicy: Always
          env:
            - name: PENSTOCK_TOKEN
              valueFrom:
                secretKeyRef: {name: penstock, key: token}
            - {name: PENSTOCK_SCHEDULER, value: "penstock-scheduler:8786"}
            - {name: PENSTOCK_GRACE, value: 25s}
            - {name: PENSTOCK_WORKER_MEMORY_LIMIT, value: 1600MiB} # restarts before the limit below is reached
          workingDir: /data
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
          resources:
            requests: {cpu: 100m, memory: 256Mi} # for a small node; raise them to what your tasks use
            limits: {cpu: "2", memory: 2Gi} # the worker has one thread for each CPU
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
      containers:
        - name: program
          image: penstock-worker
          command: [sh, -c, 'exec "${PENSTOCK_APP:?}" "$@"', sh]
          args: [] # of your program
          env:
            - name: PENSTOCK_TOKEN
              valueFrom:
                secretKeyRef: {name: penstock, key: token}
            - {name: PENSTOCK_SCHEDULER, value: "penstock-scheduler:8786"}
          workingDir: /data
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 2Gi}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
      securityContext: {fsGroup: 10001} # lets the user of the image write to a claim
      volumes:
        - name: data
          emptyDir: {} # lost with the pod; for results and state, use persistentVolumeClaim: {claimName: NAME}
        - {name: tmp, emptyDir: {}}
