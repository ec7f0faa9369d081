# The number of nodes. Added nodes join the cluster, and removed nodes leave it first. kubectl scale works too.
replicas: 3

# How many nodes form the new cluster: replicas, or fewer. Don't change it when you scale, except to grow a single node.
bootstrapExpect: 3

image:
  repository: rq
  tag: ""               # default: the version of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []

storage:
  size: 10Gi
  className: ""         # default: that of the cluster
  # Volumes of removed nodes: Retain or Delete. With Delete, kubectl scale --replicas=0 deletes all data.
  whenScaled: Retain
  whenDeleted: Retain   # when the release is removed

# The limit must exceed rq's own limits, which add up to about 1.6 GiB by default (docs/reference/limits.md). Otherwise Kubernetes kills
# the node where rq would have refused a request.
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}

# Names of existing Secrets.
auth:
  secret: ""            # with users.json; "*" needs the permission ready, for the probes
  joinAs: ""            # the user of that file as whom nodes join
  removeAs: ""          # the user as whom nodes stop and leave the cluster; needs the permissions leader-ops and remove
  password: {secret: "", key: password} # the password of removeAs
tls:
  http: {secret: ""}    # of type kubernetes.io/tls: the port for clients speaks HTTPS
  nodes: {secret: ""}   # the same with ca.crt: TLS between nodes, with certificates on both sides

backup:
  secret: ""            # with backup.json and the key files that it names; mounted at /etc/rq/backup
  restore: false        # a new cluster begins with the latest backup there

# Any other flag of rqd, as a variable: {name: RQ_LOG_LEVEL, value: info}. An entry replaces the chart's variable of that name.
# A dual-stack cluster whose primary family is IPv6 needs {name: RQ_HTTP_ADDR, value: ":4001"} and {name: RQ_RAFT_ADDR, value: ":4002"}.
env: []
# Files that flags name, as volumes and their mounts.
volumes: []
volumeMounts: []

service:
  type: ClusterIP
  annotations: {}

# Nodes go on different machines, and are spread over zones where there are several.
antiAffinity: preferred # or required
nodeSelector: {}
tolerations: []
podAnnotations: {}
priorityClassName: ""
# An existing account that may get statefulsets/scale. By default, the chart creates one with only that permission.
serviceAccount: ""

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  basicAuth: {}         # as the operator has it, for a user with the permission status
  # With tls.http.secret, in the operator's format. serverName defaults to the Service's name, NAME.NAMESPACE.svc.
  # For a private CA: {ca: {secret: {name: rq-https, key: ca.crt}}}
  tlsConfig: {}
