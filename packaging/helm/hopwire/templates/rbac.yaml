apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
{{- if include "hopwire.usesAPI" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
rules:
  {{- if eq .Values.mode "mesh" }}
  # A stopping pod asks whether it is restarted or scaled in.
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [{{ include "hopwire.fullname" . }}]
    verbs: [get]
  {{- else }}
  # Each pod labels itself as master or standby. An empty list of names would allow all pods.
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range until (max .Values.replicas 8 | int) }}
      - {{ include "hopwire.fullname" $ }}-{{ . }}
      {{- end }}
    verbs: [patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "hopwire.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "hopwire.fullname" . }}
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
