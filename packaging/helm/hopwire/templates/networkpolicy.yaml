{{- /* An upgrade with --reuse-values may lack these values. */}}
{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $peers := ne .Values.mode "failover" }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "hopwire.selector" . | nindent 6 }}
  policyTypes: [Ingress{{ if $policy.restrictEgress }}, Egress{{ end }}]
  {{- /* A rule with an empty list of sources would allow every source. */}}
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{ include "hopwire.fullname" . }}-client: "true"
        {{- with $policy.clients }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        {{- range $port := .Values.ports }}
        {{- if $port }}
        - port: {{ int $port }}
        {{- end }}
        {{- end }}
    {{- with $policy.console }}
    - from: {{- toYaml . | nindent 8 }}
      ports:
        - port: 8161
        {{- if include "hopwire.servesJMX" $ }}
        - port: 1099
        {{- end }}
    {{- end }}
    {{- if $peers }}
    - from:
        - podSelector:
            matchLabels: {{- include "hopwire.selector" . | nindent 14 }}
      ports:
        - port: 61618
    {{- end }}
  {{- if $policy.restrictEgress }}
  egress:
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
    {{- if include "hopwire.usesAPI" . }}
    - ports:
        - port: 443
        - port: 6443
      {{- with $policy.apiServer }}
      to: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- if $peers }}
    - to:
        - podSelector:
            matchLabels: {{- include "hopwire.selector" . | nindent 14 }}
      ports:
        - port: 61618
    {{- end }}
    {{- with $policy.egress }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- end }}
{{- end }}
