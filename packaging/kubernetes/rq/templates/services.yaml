# By these names nodes find each other, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ printf "%s-nodes" (include "rq.name" .) | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "rq.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "rq.selector" . | nindent 4 }}
  ports:
    - {name: raft, port: 4002, targetPort: raft}
    - {name: {{ include "rq.scheme" . }}, port: 4001, targetPort: http}
---
# For clients: nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rq.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "rq.labels" . | nindent 4 }}
    rq/clients: "true"
  {{- with .Values.service.annotations }}
  annotations: {{- include "rq.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "rq.selector" . | nindent 4 }}
  ports:
    - {name: {{ include "rq.scheme" . }}, port: 4001, targetPort: http}
