# A patch for the Deployment keda-operator, which trusts the certificates in /custom/ca. See docs/operate/kubernetes.md.
spec:
  template:
    spec:
      containers:
        - name: keda-operator
          volumeMounts:
            - {name: penstock-authority, mountPath: /custom/ca, readOnly: true}
      volumes:
        - name: penstock-authority
          configMap: {name: penstock-authority}
