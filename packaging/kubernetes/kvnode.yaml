# Three nodes of the key-value store, in the current namespace. docs/operate/kubernetes.md says what to
# do before and after "kubectl apply -f kvnode.yaml".

# The nodes find each other by the names that this service gives to the pods.
apiVersion: v1
kind: Service
metadata:
  name: kvnode-nodes
  labels: {app: kvnode}
spec:
  clusterIP: None
  # A node is ready when it is part of a cluster. To get there, it needs the other nodes.
  publishNotReadyAddresses: true
  selector: {app: kvnode}
  ports:
    - {name: http, port: 8080}
    - {name: redis, port: 6379}
    - {name: redis-cluster, port: 6380}
    - {name: raft, port: 9001}
---
# Clients connect to kvnode:8080, or to kvnode:6379 with the protocol of Redis.
apiVersion: v1
kind: Service
metadata:
  name: kvnode
  labels: {app: kvnode}
spec:
  selector: {app: kvnode}
  ports:
    - {name: http, port: 8080, targetPort: http}
    - {name: redis, port: 6379, targetPort: redis}
---
# When machines are drained, at most one pod is down at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvnode
  labels: {app: kvnode}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: kvnode}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvnode
  labels: {app: kvnode}
spec:
  serviceName: kvnode-nodes
  replicas: 3
  # By default, a pod starts when the one before it is ready. After a power failure, no pod
  # would be ready then, because one node alone is no majority.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: kvnode}
  template:
    metadata:
      labels: {app: kvnode}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Without nodeTaintsPolicy, a machine that takes no pods, such as one of the control plane,
      # counts as an empty place. Pods would stay Pending for it.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          # Up to five nodes vote. With fewer machines than that, no machine gets a second pod. The pod
          # of a drained machine then waits, instead of taking its vote to a machine that has one.
          minDomains: 5
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: kvnode}
        # Not every Kubernetes cluster has zones.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: kvnode}
      # The preStop hook takes up to a minute, and the hand-over a few seconds.
      terminationGracePeriodSeconds: 90
      containers:
        - name: kvnode
          # Built with docker/Dockerfile. Use the name that it has in your registry.
          image: localhost/kvnode
          env:
            - name: NODE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # Kubernetes 1.35 and later copies this label from the machine. Before, it is empty.
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: DATA_DIR, value: /data}
            - {name: JOIN_TOKEN_FILE, value: /token/join-token}
            - {name: HTTP_ADDR, value: ":8080"}
            - {name: RESP_ADDR, value: ":6379"}
            - {name: RESP_CLUSTER_ADDR, value: ":6380"}
            - {name: RAFT_ADDR, value: "0.0.0.0:9001"}
            # The IP address of a pod changes when it restarts, but its name stays the same.
            - {name: ADVERTISE_ADDR, value: $(NODE_ID).kvnode-nodes.$(NAMESPACE).svc}
            # The certificate has these names too. Add that of your Ingress or load balancer, and
            # replace cluster.local if your cluster has another domain.
            - name: HOST_NAMES
              value: >-
                kvnode,
                kvnode.$(NAMESPACE),
                kvnode.$(NAMESPACE).svc,
                kvnode.$(NAMESPACE).svc.cluster.local,
                kvnode-nodes,
                kvnode-nodes.$(NAMESPACE),
                kvnode-nodes.$(NAMESPACE).svc,
                kvnode-nodes.$(NAMESPACE).svc.cluster.local,
                $(NODE_ID).kvnode-nodes,
                $(NODE_ID).kvnode-nodes.$(NAMESPACE),
                $(NODE_ID).kvnode-nodes.$(NAMESPACE).svc.cluster.local
            # One of these nodes creates the cluster, but only when all of them run and none has
            # data. Later nodes join them.
            - {name: BOOTSTRAP, value: "true"}
            # It counts only when the cluster is created. An existing cluster keeps its number.
            - {name: BOOTSTRAP_PARTITION_COUNT, value: "256"}
            - name: JOIN_ADDR
              value: >-
                kvnode-0.kvnode-nodes.$(NAMESPACE).svc:8080,
                kvnode-1.kvnode-nodes.$(NAMESPACE).svc:8080,
                kvnode-2.kvnode-nodes.$(NAMESPACE).svc:8080
          ports:
            - {name: http, containerPort: 8080}
            - {name: redis, containerPort: 6379}
            - {name: redis-cluster, containerPort: 6380}
            - {name: raft, containerPort: 9001}
          # A node that reads a long log after a crash gets ten minutes.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # In an update, Kubernetes stops the next pod as soon as the last one is ready. The copies
            # on that one may not be complete yet, so the next pod waits for them first. After this
            # hook, it gets SIGTERM and hands its partitions over.
            preStop:
              exec: {command: [/kvctl, cluster, wait, --timeout, 1m]}
          # The caches follow the limit, which includes the page cache: see docs/operate/capacity.md.
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: token, mountPath: /token, readOnly: true}
      volumes:
        - name: token
          secret:
            secretName: kvnode
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
