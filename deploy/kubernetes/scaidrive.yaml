# A cluster of three nodes. The image is built by deploy/container/Dockerfile.
# deploy/manual/admin/kubernetes.md explains how to start, grow and upgrade it.
apiVersion: v1
kind: Namespace
metadata:
  name: scaidrive
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: scaidrive
  namespace: scaidrive
automountServiceAccountToken: false
---
# Nodes must resolve each other before they are ready, because readiness needs a quorum.
apiVersion: v1
kind: Service
metadata:
  name: scaidrive-nodes
  namespace: scaidrive
  labels: {app.kubernetes.io/name: scaidrive}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: scaidrive}
  ports:
    - {name: agreement, port: 8001, targetPort: agreement, protocol: TCP}
    - {name: shards, port: 8001, targetPort: shards, protocol: UDP}
    - {name: metrics, port: 8002, targetPort: metrics, protocol: TCP}
---
# Client traffic goes to any ready node. Terminate TLS in front of this service.
apiVersion: v1
kind: Service
metadata:
  name: scaidrive
  namespace: scaidrive
  labels: {app.kubernetes.io/name: scaidrive}
spec:
  selector: {app.kubernetes.io/name: scaidrive}
  ports:
    - {name: http, port: 80, targetPort: http, protocol: TCP}
---
# Evict one node at a time: a quorum is two of three.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: scaidrive
  namespace: scaidrive
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: scaidrive}
---
# Only nodes may reach the cluster port. It also requires a node certificate.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: scaidrive
  namespace: scaidrive
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: scaidrive}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http, protocol: TCP}
        - {port: metrics, protocol: TCP}
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: scaidrive}
      ports:
        - {port: agreement, protocol: TCP}
        - {port: shards, protocol: UDP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: scaidrive
  namespace: scaidrive
  labels: {app.kubernetes.io/name: scaidrive}
spec:
  serviceName: scaidrive-nodes
  replicas: 3
  # Start all pods at once, because none becomes ready without a quorum.
  podManagementPolicy: Parallel
  # A rolling update of parallel pods stops one while another is down, and ignores the disruption
  # budget. deploy/kubernetes/restart replaces each pod when that is safe.
  updateStrategy: {type: OnDelete}
  minReadySeconds: 10
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app.kubernetes.io/name: scaidrive}
  template:
    metadata:
      labels: {app.kubernetes.io/name: scaidrive}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8002"
    spec:
      serviceAccountName: scaidrive
      automountServiceAccountToken: false
      # Variables named after services would look like settings.
      enableServiceLinks: false
      # http.stop_seconds, the pause below, and time to sync the metadata store.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: scaidrive}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: scaidrive}
      initContainers:
        # The first pod creates the cluster while there is no join token; the others join.
        # A volume that already belongs to a node is left unchanged.
        - name: enter
          image: scaidrive:1.1.0-dev
          command:
            - sh
            - -c
            - |
              [ "${POD_NAME##*-}" != 0 ] || export ENTER_FOUND=yes
              exec scaidrive-enter
          env: &environment
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: SCAIDRIVE_CLUSTER_LISTEN
              value: 0.0.0.0:8001
            # Keep this stable: the other nodes connect to this name.
            - name: SCAIDRIVE_ADVERTISE
              value: $(POD_NAME).scaidrive-nodes.scaidrive.svc:8001
            # Set your own URL, the same on all nodes: it is the issuer named in tokens.
            - name: SCAIDRIVE_PUBLIC_URL
              value: https://files.example.com
            # Off by default beyond loopback. Not needed with an external identity provider.
            - name: SCAIDRIVE_IDENTITY_BUILT_IN
              value: "true"
            - name: ENTER_VIA
              value: >-
                scaidrive-0.scaidrive-nodes.scaidrive.svc:8001
                scaidrive-1.scaidrive-nodes.scaidrive.svc:8001
                scaidrive-2.scaidrive-nodes.scaidrive.svc:8001
          securityContext: &locked
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            # A restore runs in this container and keeps a list of all chunks in memory.
            limits: {memory: 4Gi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/scaidrive}
            - {name: backup, mountPath: /mnt/backup}
            - {name: join, mountPath: /join, readOnly: true}
      containers:
        - name: node
          image: scaidrive:1.1.0-dev
          # The output may contain the initial password (also in data/first-sign-in).
          command: [sh, -c, "exec scaidrived serve >/dev/null"]
          env: *environment
          ports:
            - {name: http, containerPort: 8000, protocol: TCP}
            - {name: agreement, containerPort: 8001, protocol: TCP}
            - {name: shards, containerPort: 8001, protocol: UDP}
            - {name: metrics, containerPort: 8002, protocol: TCP}
          # A start waits for a quorum, which can take a while.
          startupProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 5
            timeoutSeconds: 2
            failureThreshold: 720
          # Checks only the process: a restart does not restore a lost quorum.
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Checks Raft, the drives and the identity provider, each for at most two seconds.
          readinessProbe:
            httpGet: {path: /api/v1/ready, port: http}
            periodSeconds: 5
            timeoutSeconds: 6
            failureThreshold: 2
          lifecycle:
            preStop:
              # Wait until the service stops routing requests to this pod.
              exec: {command: [sleep, "5"]}
          securityContext: *locked
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 4Gi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/scaidrive}
            - {name: backup, mountPath: /mnt/backup}
      volumes:
        - name: join
          secret:
            secretName: scaidrive-join
            # Created after the first node is running.
            optional: true
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 100Gi
    # A backup holds one full copy of the data. Each pod has its own volume, because few storage
    # classes allow writes from several machines.
    - metadata:
        name: backup
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 200Gi
