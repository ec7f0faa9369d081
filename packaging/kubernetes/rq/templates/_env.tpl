{{- /* The chart's own variables, which entries of .Values.env replace. */}}
{{- define "rq.env" -}}
{{- $name := include "rq.name" . -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: TMPDIR, value: /data} # of tools such as rqd restore; nothing else can be written
- {name: RQ_NODE_ID, value: $(POD_NAME)}
- {name: RQ_RAFT_ADV_ADDR, value: "$(POD_NAME).{{ $name }}-nodes.{{ .Release.Namespace }}.svc:4002"}
- {name: RQ_HTTP_ADV_ADDR, value: "$(POD_NAME).{{ $name }}-nodes.{{ .Release.Namespace }}.svc:4001"}
{{- $join := list }}
{{- range $i := until (int .Values.bootstrapExpect) }}
{{- $join = append $join (printf "%s-%d.%s-nodes.%s.svc:4002" $name $i $name $.Release.Namespace) }}
{{- end }}
- {name: RQ_BOOTSTRAP_EXPECT, value: {{ .Values.bootstrapExpect | quote }}}
- {name: RQ_JOIN, value: {{ join "," $join | quote }}}
{{- if .Values.auth.secret }}
- {name: RQ_AUTH, value: /etc/rq/auth/users.json}
{{- end }}
{{- with .Values.auth.joinAs }}
- {name: RQ_JOIN_AS, value: {{ . | quote }}}
{{- end }}
{{- if .Values.tls.http.secret }}
- {name: RQ_HTTP_CERT, value: /etc/rq/http/tls.crt}
- {name: RQ_HTTP_KEY, value: /etc/rq/http/tls.key}
{{- end }}
{{- if .Values.tls.nodes.secret }}
- {name: RQ_NODE_CERT, value: /etc/rq/nodes/tls.crt}
- {name: RQ_NODE_KEY, value: /etc/rq/nodes/tls.key}
- {name: RQ_NODE_CA_CERT, value: /etc/rq/nodes/ca.crt}
- {name: RQ_NODE_VERIFY_CLIENT, value: "true"}
{{- end }}
{{- if .Values.backup.secret }}
- {name: RQ_AUTO_BACKUP, value: /etc/rq/backup/backup.json}
{{- if .Values.backup.restore }}
- {name: RQ_AUTO_RESTORE, value: /etc/rq/backup/backup.json}
{{- end }}
{{- end }}
{{- end }}

{{- /* One entry of env. Its value may have been written as a number or a boolean. */}}
{{- define "rq.variable" -}}
{{- $entry := deepCopy . }}
{{- if not (kindIs "invalid" .value) }}
{{- $_ := set $entry "value" (include "rq.text" .value) }}
{{- end }}
{{- list $entry | toYaml }}
{{- end }}
