{{- if not .Values.auth.existingSecret }}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace (include "hopwire.fullname" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
data:
  metrics-username: {{ b64enc "metrics" }}
  {{- $keys := list "password" "mesh-password" "console-password" "metrics-password" }}
  {{- range .Values.auth.users }}{{ $keys = append $keys (print "password-" .name) }}{{ end }}
  {{- range ternary (append $keys "replication-token") $keys (eq .Values.mode "replicated") }}
  {{ . }}: {{ get $kept . | default (randAlphaNum 32 | b64enc) }}
  {{- end }}
{{- end }}
