{{- /* Many versions of Kubernetes need a letter at the start of a Service's name. Don't rename other releases: they would lose their volumes. */}}
{{- define "rq.name" -}}
{{- if regexMatch "^[0-9]+$" .Release.Name }}{{ printf "rq-%s" .Release.Name | trunc 40 }}
{{- else if contains "rq" .Release.Name }}{{ .Release.Name | trunc 40 | trimSuffix "-" }}{{ else }}{{ printf "%s-rq" .Release.Name | trunc 40 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "rq.selector" -}}
app.kubernetes.io/name: rq
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "rq.labels" -}}
{{ include "rq.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "rq.image" -}}
{{ .Values.image.repository }}:{{ include "rq.text" (.Values.image.tag | default .Chart.AppVersion) }}
{{- end }}

{{- /* A number in a values file is a float, which would print as 2.0240101e+07. */}}
{{- define "rq.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{- /* Labels, annotations and selectors take only strings. */}}
{{- define "rq.strings" -}}
{{- $strings := dict }}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $strings $key (include "rq.text" $value) }}
{{- end }}
{{- end }}
{{- toYaml $strings }}
{{- end }}

{{- define "rq.scheme" -}}
{{ if .Values.tls.http.secret }}https{{ else }}http{{ end }}
{{- end }}

{{- define "rq.container-security" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{- define "rq.pod-security" -}}
runAsNonRoot: true
runAsUser: 10001
runAsGroup: 10001
fsGroup: 10001
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end }}
