{{- $name := include "rq.name" . }}
{{- $scheme := include "rq.scheme" . }}
{{- if and (eq (int .Values.bootstrapExpect) 1) (gt (int .Values.replicas) 1) }}
{{- fail (printf "with bootstrapExpect=1 each node would be a cluster of its own: set bootstrapExpect=%d, like replicas; a first node that is there keeps its data" (int .Values.replicas)) }}
{{- end }}
{{- if eq (int .Values.replicas) 0 }}
{{- if eq .Values.storage.whenScaled "Delete" }}
{{- fail "replicas=0 with storage.whenScaled=Delete would delete every volume, and with them all data. To stop all nodes, first upgrade with storage.whenScaled=Retain and the current replicas, then use kubectl scale --replicas=0" }}
{{- end }}
{{- fail "replicas must be at least 1. To stop all nodes, check that the installed release has storage.whenScaled=Retain, then use kubectl scale --replicas=0" }}
{{- end }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $running (gt (int (dig "spec" "replicas" 0 $running)) (int .Values.replicas)) }}
{{- if not (dig "spec" "template" "spec" "serviceAccountName" "" $running) }}
{{- fail (printf "the pods that run are of an older chart, and can't leave the cluster: upgrade with replicas=%d first, and make it %d then" (int $running.spec.replicas) (int .Values.replicas)) }}
{{- end }}
{{- if and .Values.auth.secret (not .Values.auth.removeAs) }}
{{- fail "nodes that go have to leave the cluster first: set auth.removeAs, a user with the permissions leader-ops and remove" }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "rq.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ printf "%s-nodes" $name | quote }}
  podManagementPolicy: Parallel # nodes of a new cluster wait for each other
  persistentVolumeClaimRetentionPolicy:
    whenScaled: {{ .Values.storage.whenScaled }}
    whenDeleted: {{ .Values.storage.whenDeleted }}
  selector:
    matchLabels: {{- include "rq.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "rq.labels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- include "rq.strings" . | nindent 8 }}
      {{- end }}
    spec:
      # Kubernetes' own variables of a service named "rq" look like flags.
      enableServiceLinks: false
      serviceAccountName: {{ .Values.serviceAccount | default $name | quote }}
      terminationGracePeriodSeconds: 90 # rqctl node drain --pod counts on it
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- include "rq.strings" . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- include "rq.pod-security" . | nindent 8 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "rq.selector" . | nindent 14 }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "rq.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "rq.selector" . | nindent 20 }}
          {{- end }}
      containers:
        - name: rq
          image: {{ include "rq.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{- include "rq.container-security" . | nindent 12 }}
          env:
            {{- $overrides := dict }}
            {{- range .Values.env }}
            {{- $_ := set $overrides .name . }}
            {{- end }}
            {{- /* An override takes the position of the chart's entry, because $(NAME) expands only earlier variables. */}}
            {{- range $own := include "rq.env" . | fromYamlArray }}
            {{- include "rq.variable" (get $overrides $own.name | default $own) | nindent 12 }}
            {{- $_ := unset $overrides $own.name }}
            {{- end }}
            {{- range .Values.env }}
            {{- if hasKey $overrides .name }}
            {{- include "rq.variable" . | nindent 12 }}
            {{- end }}
            {{- end }}
          ports:
            - {name: http, containerPort: 4001}
            - {name: raft, containerPort: 4002}
          startupProbe:
            httpGet: {path: "/readyz?noleader", port: http, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 6
            failureThreshold: 720 # a large database that comes from another node
          readinessProbe:
            httpGet: {path: "/readyz", port: http, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 6
            failureThreshold: 1 # a drained node takes no new requests after 10 s
          livenessProbe:
            httpGet: {path: "/readyz?noleader", port: http, scheme: {{ upper $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 6
            failureThreshold: 6
          lifecycle:
            preStop:
              exec:
                command: [rqctl, {{ if .Values.tls.http.secret }}-s, https, -i, {{ end }}{{ with .Values.auth.removeAs }}-u, {{ . | quote }}, --password-file, /etc/rq/password/password, {{ end }}node, drain, --pod]
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if .Values.auth.secret }}
            - {name: auth, mountPath: /etc/rq/auth, readOnly: true}
            {{- end }}
            {{- if .Values.auth.removeAs }}
            - {name: password, mountPath: /etc/rq/password, readOnly: true}
            {{- end }}
            {{- if .Values.tls.http.secret }}
            - {name: http, mountPath: /etc/rq/http, readOnly: true}
            {{- end }}
            {{- if .Values.tls.nodes.secret }}
            - {name: nodes, mountPath: /etc/rq/nodes, readOnly: true}
            {{- end }}
            {{- if .Values.backup.secret }}
            - {name: backup, mountPath: /etc/rq/backup, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or .Values.auth.secret .Values.auth.removeAs .Values.tls.http.secret .Values.tls.nodes.secret .Values.backup.secret .Values.volumes }}
      volumes:
        {{- if .Values.auth.secret }}
        - {name: auth, secret: {secretName: {{ .Values.auth.secret | quote }}, defaultMode: 0440}}
        {{- end }}
        {{- if .Values.auth.removeAs }}
        - name: password
          secret:
            secretName: {{ required "auth.removeAs needs auth.password.secret" .Values.auth.password.secret | quote }}
            items: [{key: {{ .Values.auth.password.key | quote }}, path: password}]
            defaultMode: 0440
        {{- end }}
        {{- if .Values.tls.http.secret }}
        - {name: http, secret: {secretName: {{ .Values.tls.http.secret | quote }}, defaultMode: 0440}}
        {{- end }}
        {{- if .Values.tls.nodes.secret }}
        - {name: nodes, secret: {secretName: {{ .Values.tls.nodes.secret | quote }}, defaultMode: 0440}}
        {{- end }}
        {{- if .Values.backup.secret }}
        - {name: backup, secret: {secretName: {{ .Values.backup.secret | quote }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ include "rq.text" .Values.storage.size | quote }}}}
