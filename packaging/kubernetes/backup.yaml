# A continuous backup of the cluster in kvnode.yaml. See docs/operate/backup.md#kubernetes.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kvnode-backup
  labels: {app: kvnode-backup}
spec:
  replicas: 1
  # A destination has one writer, so an update stops the old pod first. After an eviction, two
  # pods can overlap. The cluster then rejects the new one until the old one's lease has ended.
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: kvnode-backup}
  template:
    metadata:
      labels: {app: kvnode-backup}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      # By default, the backup would stay on a failed machine for five minutes.
      tolerations:
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      containers:
        - name: backup
          # Use the same image as in kvnode.yaml.
          image: localhost/kvnode
          command: [/kvctl, backup, --follow, $(DESTINATION), --users]
          # This Secret contains DESTINATION and the AWS variables.
          envFrom:
            - secretRef: {name: kvnode-backup}
          env:
            - {name: KVCTL_ENDPOINTS, value: "kvnode-0.kvnode-nodes:8080,kvnode-1.kvnode-nodes:8080,kvnode-2.kvnode-nodes:8080"}
            - {name: JOIN_TOKEN_FILE, value: /token/join-token}
            # A restore in this pod keeps the changes since the last full backup here.
            - {name: TMPDIR, value: /tmp}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: token, mountPath: /token, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: token
          secret: {secretName: kvnode, defaultMode: 0440}
        - {name: tmp, emptyDir: {}}
