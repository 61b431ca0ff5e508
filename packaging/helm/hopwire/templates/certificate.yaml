{{- if .Values.tls.generate }}
{{- $name := include "hopwire.fullname" . }}
{{- $ca := dict }}
{{- with (lookup "v1" "Secret" .Release.Namespace (print $name "-ca")).data }}
{{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
{{- else }}
{{- $ca = genCA (print $name " authority") 3650 }}
{{- end }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $names := list $name $service (print $service ".svc") (printf "%s.svc.%s" $service .Values.clusterDomain)
  (printf "*.%s-pods" $name) (print "*." (include "hopwire.podDomain" .)) "localhost" }}
{{- $own := genSignedCert $name nil (concat $names (.Values.tls.extraNames | default list)) 730 $ca }}
# The certificate authority is kept over upgrades. No pod mounts its key.
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-ca
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
---
# Each upgrade renews this certificate, and the brokers read it without a restart.
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ include "hopwire.tlsSecret" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
data:
  tls.crt: {{ b64enc $own.Cert }}
  tls.key: {{ b64enc $own.Key }}
  ca.crt: {{ b64enc $ca.Cert }}
{{- end }}
