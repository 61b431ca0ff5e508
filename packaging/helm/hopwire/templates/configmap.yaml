{{- include "hopwire.validate" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
data:
  activemq.xml: | {{- include "hopwire.activemq" . | nindent 4 }}
