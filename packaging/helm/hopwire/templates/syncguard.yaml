{{- /*
Argo CD only renders the chart, so hopwire.guardMajority sees no pods there. This job applies the same
rule before each sync. To Helm it is a test, which an upgrade does not run. An upgrade with
--reuse-values may lack syncGuard, and an image before 0.11.0 lacks the job's flag.
*/}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion | toString }}
{{- if and (eq .Values.mode "replicated") (ne (toString .Values.syncGuard) "false") (not (regexMatch `^0\.(\d|10)\.` $tag)) }}
{{- $set := include "hopwire.fullname" . }}
{{- $name := print $set "-guard" }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "hopwire.guardMetadata" (list . $name -2) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "hopwire.guardMetadata" (list . $name -2) | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $set }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range until (include "hopwire.replicas" . | int) }}
      - {{ $set }}-{{ . }}
      {{- end }}
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "hopwire.guardMetadata" (list . $name -1) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ .Release.Namespace | quote }}
---
apiVersion: batch/v1
kind: Job
{{- /* A job cannot be changed, so for kubectl apply its name changes with the values. */}}
metadata: {{- include "hopwire.guardMetadata" (list . (print $name "-" (print $tag (toJson .Values) | sha256sum | trunc 8)) 0) | nindent 2 }}
spec:
  backoffLimit: 1
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      # With the brokers' labels, the pod would count for their Service and their disruption budget.
      labels:
        app.kubernetes.io/name: hopwire-guard
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
        sidecar.istio.io/inject: "false" # a sidecar would keep the job from ending
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      {{- with .Values.podSecurityContext }}
      securityContext: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: guard
          image: {{ printf "%s:%s" .Values.image.repository $tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: ["--guard-update={{ include "hopwire.replicas" . }}"]
          env:
            - name: POD_NAME # any pod of the StatefulSet
              value: {{ $set }}-0
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: 500m, memory: 128Mi}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
{{- end }}
