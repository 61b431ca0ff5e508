# For clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "hopwire.selector" . | nindent 4 }}
    {{- if include "hopwire.labelsMaster" . }}
    hopwire/role: master
    {{- end }}
  ports:
    {{- range $name, $port := .Values.ports }}
    {{- if $port }}
    - name: {{ $name }}
      port: {{ int $port }}
      targetPort: {{ $name }}
    {{- end }}
    {{- end }}
    {{- if .Values.service.console }}
    - name: console
      port: 8161
      targetPort: console
    {{- end }}
---
# The names of the pods, for their peers and for Prometheus. A pod that is handing over its
# messages is not ready, but its peers must still find it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "hopwire.fullname" . }}-pods
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
    app.kubernetes.io/component: pods
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "hopwire.selector" . | nindent 4 }}
  ports:
    - name: console
      port: 8161
      targetPort: console
    {{- if include "hopwire.servesJMX" . }}
    - name: jmx
      port: 1099
      targetPort: jmx
    {{- end }}
    {{- if eq .Values.mode "mesh" }}
    - name: mesh
      port: 61618
      targetPort: mesh
    {{- else if eq .Values.mode "replicated" }}
    - name: members
      port: 61618
      targetPort: members
    {{- end }}
