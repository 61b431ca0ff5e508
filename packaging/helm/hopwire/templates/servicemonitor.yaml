{{- if .Values.metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
    {{- with .Values.metrics.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "hopwire.selector" . | nindent 6 }}
      app.kubernetes.io/component: pods
  endpoints:
    - port: console
      path: /metrics
      interval: {{ .Values.metrics.serviceMonitor.interval }}
      basicAuth:
        username:
          name: {{ include "hopwire.secret" . | quote }}
          key: metrics-username
        password:
          name: {{ include "hopwire.secret" . | quote }}
          key: metrics-password
      {{- with include "hopwire.tlsSecret" . }}
      scheme: https
      tlsConfig:
        serverName: {{ include "hopwire.fullname" $ }}-0.{{ include "hopwire.podDomain" $ }}
        ca:
          secret:
            name: {{ quote . }}
            key: ca.crt
      {{- end }}
{{- end }}
