# A three-node cluster in the current namespace. See docs/operate/kubernetes.md for the steps
# before and after "kubectl apply -f kvnode.yaml".

# This headless Service gives each pod a stable DNS name for peer discovery.
apiVersion: v1
kind: Service
metadata:
  name: kvnode-nodes
  labels: {app: kvnode}
spec:
  clusterIP: None
  # Nodes must reach each other before they can form a cluster and become ready.
  publishNotReadyAddresses: true
  selector: {app: kvnode}
  ports:
    - {name: http, port: 8080}
    - {name: redis, port: 6379}
    - {name: redis-cluster, port: 6380}
    - {name: raft, port: 9001}
---
# Clients connect to kvnode:8080 (HTTP) or kvnode:6379 (Redis protocol).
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
# Evict at most one pod at a time in an update, and when machines are drained.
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
  # The default policy waits for each pod to be ready before starting the next. That would
  # deadlock after a full outage, because a single node has no quorum.
  podManagementPolicy: Parallel
  # With Parallel, a RollingUpdate would stop a pod even while another is down. update.sh replaces
  # the pods instead. The null removes the default that an existing StatefulSet has.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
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
      # Without nodeTaintsPolicy, a tainted machine, such as a control plane node, would count as
      # an empty topology domain and leave pods Pending.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          # A cluster has up to five Raft voters. With fewer than five machines, allow only one pod
          # per machine, so that an evicted pod waits instead of landing next to another voter.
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
      # The preStop hook takes up to a minute, and the primary handover a few seconds.
      terminationGracePeriodSeconds: 90
      containers:
        - name: kvnode
          # Build the image with docker/Dockerfile, and replace this with its name in your registry.
          image: localhost/kvnode
          env:
            - name: NODE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # Kubernetes 1.35 and later copies this label from the Node. Older versions leave it empty.
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: DATA_DIR, value: /data}
            - {name: JOIN_TOKEN_FILE, value: /token/join-token}
            - {name: HTTP_ADDR, value: ":8080"}
            - {name: RESP_ADDR, value: ":6379"}
            - {name: RESP_CLUSTER_ADDR, value: ":6380"}
            - {name: RAFT_ADDR, value: "0.0.0.0:9001"}
            # Advertise the DNS name, because a pod's IP address changes when it is recreated.
            - {name: ADVERTISE_ADDR, value: $(NODE_ID).kvnode-nodes.$(NAMESPACE).svc}
            # Additional names for the TLS certificate. Add your Ingress or load balancer host name,
            # and replace cluster.local if you use a different cluster domain.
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
            # One of the nodes in JOIN_ADDR bootstraps the cluster, once all of them are running and
            # none has data. Pods added later join that cluster.
            - {name: BOOTSTRAP, value: "true"}
            # A decommissioned node keeps running until its pod is deleted. If it exited, Kubernetes
            # would restart it in a loop.
            - {name: STANDBY, value: removed}
            # Applies only to a new cluster. An existing cluster keeps its partition count.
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
          # A node answers /livez also while it opens its data, however long that takes.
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
            # A drain evicts this pod as soon as the previous one is ready, possibly before
            # that pod's replicas are in sync. The hook waits for them. The node then receives
            # SIGTERM and shuts down gracefully.
            preStop:
              exec: {command: [/kvctl, cluster, wait, --timeout, 1m]}
          # The node sizes its caches from the memory limit, which also covers the page cache.
          # See docs/operate/capacity.md.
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
