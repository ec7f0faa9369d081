apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "rq.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "rq.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "rq.selector" . | nindent 6 }}
