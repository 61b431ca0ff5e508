{{- include "hopwire.validate" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
data:
  activemq.xml: | {{- include "hopwire.activemq" . | nindent 4 }}
  {{- if eq .Values.mode "mesh" }}
  # The pods to which a broker passes an operator's login. A running broker reads a change.
  http-peers.txt: |
    {{- $scheme := ternary "https" "http" (ne (include "hopwire.tlsSecret" .) "") }}
    {{- range $i := until (int (include "hopwire.replicas" .)) }}
    {{ printf "%s://%s-%d.%s:8161" $scheme (include "hopwire.fullname" $) $i (include "hopwire.podDomain" $) }}
    {{- end }}
  {{- end }}
