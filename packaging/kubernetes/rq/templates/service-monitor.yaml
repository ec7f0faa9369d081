{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "rq.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "rq.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- include "rq.strings" . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "rq.selector" . | nindent 6 }}
      rq/clients: "true"
  endpoints:
    - port: {{ include "rq.scheme" . }}
      scheme: {{ include "rq.scheme" . }}
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval | quote }}
      honorLabels: true # otherwise the operator's labels "service" and "endpoint" displace those of rq
      {{- if .Values.tls.http.secret }}
      {{- $server := dict "serverName" (printf "%s.%s.svc" (include "rq.name" .) .Release.Namespace) }}
      tlsConfig: {{- toYaml (mergeOverwrite $server (.Values.serviceMonitor.tlsConfig | default dict)) | nindent 8 }}
      {{- end }}
      {{- with .Values.serviceMonitor.basicAuth }}
      basicAuth: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
