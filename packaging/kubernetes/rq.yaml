# What the chart beside this file makes by default: tests/kubernetes/chart.py --write
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "rq"
  namespace: "default"
  labels:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
    app.kubernetes.io/version: "0.8.0"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: rq
      app.kubernetes.io/instance: "rq"
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "rq"
  namespace: "default"
  labels:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
    app.kubernetes.io/version: "0.8.0"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "rq"
  namespace: "default"
  labels:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
    app.kubernetes.io/version: "0.8.0"
rules:
  - {apiGroups: [apps], resources: [statefulsets/scale], resourceNames: ["rq"], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "rq"
  namespace: "default"
  labels:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
    app.kubernetes.io/version: "0.8.0"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "rq"}
subjects:
  - {kind: ServiceAccount, name: "rq", namespace: "default"}
---
# By these names nodes find each other, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: "rq-nodes"
  namespace: "default"
  labels:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
    app.kubernetes.io/version: "0.8.0"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
  ports:
    - {name: raft, port: 4002, targetPort: raft}
    - {name: http, port: 4001, targetPort: http}
---
# For clients: nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: "rq"
  namespace: "default"
  labels:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
    app.kubernetes.io/version: "0.8.0"
    rq/clients: "true"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
  ports:
    - {name: http, port: 4001, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "rq"
  namespace: "default"
  labels:
    app.kubernetes.io/name: rq
    app.kubernetes.io/instance: "rq"
    app.kubernetes.io/version: "0.8.0"
spec:
  replicas: 3
  serviceName: "rq-nodes"
  podManagementPolicy: Parallel # nodes of a new cluster wait for each other
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: rq
      app.kubernetes.io/instance: "rq"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rq
        app.kubernetes.io/instance: "rq"
        app.kubernetes.io/version: "0.8.0"
    spec:
      # Kubernetes' own variables of a service named "rq" look like flags.
      enableServiceLinks: false
      serviceAccountName: "rq"
      terminationGracePeriodSeconds: 90 # rqctl node drain --pod counts on it
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: rq
              app.kubernetes.io/instance: "rq"
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: rq
                    app.kubernetes.io/instance: "rq"
      containers:
        - name: rq
          image: "rq:0.8.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: TMPDIR
              value: /data
            - name: RQ_NODE_ID
              value: $(POD_NAME)
            - name: RQ_RAFT_ADV_ADDR
              value: $(POD_NAME).rq-nodes.default.svc:4002
            - name: RQ_HTTP_ADV_ADDR
              value: $(POD_NAME).rq-nodes.default.svc:4001
            - name: RQ_BOOTSTRAP_EXPECT
              value: "3"
            - name: RQ_JOIN
              value: rq-0.rq-nodes.default.svc:4002,rq-1.rq-nodes.default.svc:4002,rq-2.rq-nodes.default.svc:4002
          ports:
            - {name: http, containerPort: 4001}
            - {name: raft, containerPort: 4002}
          startupProbe:
            httpGet: {path: "/readyz?noleader", port: http, scheme: HTTP}
            periodSeconds: 5
            timeoutSeconds: 6
            failureThreshold: 720 # a large database that comes from another node
          readinessProbe:
            httpGet: {path: "/readyz", port: http, scheme: HTTP}
            periodSeconds: 5
            timeoutSeconds: 6
            failureThreshold: 1 # a drained node takes no new requests after 10 s
          livenessProbe:
            httpGet: {path: "/readyz?noleader", port: http, scheme: HTTP}
            periodSeconds: 10
            timeoutSeconds: 6
            failureThreshold: 6
          lifecycle:
            preStop:
              exec:
                command: [rqctl, node, drain, --pod]
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: "10Gi"}}
