{{/* 47 characters leave room for the suffixes of pods, revisions and services. */}}
{{- define "hopwire.fullname" -}}
{{- $default := ternary .Release.Name (printf "%s-hopwire" .Release.Name) (contains "hopwire" .Release.Name) -}}
{{- .Values.fullnameOverride | default $default | replace "." "-" | trunc 47 | trimSuffix "-" -}}
{{- end -}}

{{- define "hopwire.selector" -}}
app.kubernetes.io/name: hopwire
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "hopwire.labels" -}}
{{ include "hopwire.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{- define "hopwire.secret" -}}
{{ .Values.auth.existingSecret | default (include "hopwire.fullname" .) }}
{{- end -}}

{{/* The Secret with the certificate, or nothing without TLS. */}}
{{- define "hopwire.tlsSecret" -}}
{{- if .Values.tls.generate }}{{ include "hopwire.fullname" . }}-tls{{ else }}{{ .Values.tls.secretName }}{{ end -}}
{{- end -}}

{{/* The domain of the pods' names. */}}
{{- define "hopwire.podDomain" -}}
{{ include "hopwire.fullname" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The number of pods. The default of 2 would be a group that survives no failure. */}}
{{- define "hopwire.replicas" -}}
{{- $n := int .Values.replicas -}}
{{- ternary 3 $n (and (eq .Values.mode "replicated") (eq $n 2)) -}}
{{- end -}}

{{/* "true" if the pods use the cluster's API. */}}
{{- define "hopwire.usesAPI" -}}
{{- if or (include "hopwire.labelsMaster" .) (and (eq .Values.mode "mesh") .Values.mesh.handOverSeconds) }}true{{ end -}}
{{- end -}}

{{/* Not empty if only the master takes clients, so that the Service must find it by a label. */}}
{{- define "hopwire.labelsMaster" -}}
{{- if and (ne .Values.mode "mesh") (not .Values.relayClients) }}true{{ end -}}
{{- end -}}

{{/* An attribute that is the value of a variable. Unlike that of ${NAME}, it is not parsed again. */}}
{{- define "hopwire.variable" -}}
"#{systemEnvironment['{{ . }}']}"
{{- end -}}

{{/*
The variable with the password of a user of auth.users. It depends on the name alone, because a pod
that an upgrade has not replaced yet reads the new file with its old variables.
*/}}
{{- define "hopwire.passwordVariable" -}}
HOPWIRE_CLIENT_PASSWORD_{{ sha256sum .name | trunc 16 | upper }}
{{- end -}}

{{- define "hopwire.secretVariable" -}}
- name: {{ index . 0 }}
  valueFrom:
    secretKeyRef:
      name: {{ index . 1 | quote }}
      key: {{ index . 2 | quote }}
{{- end -}}

{{/*
Refuses an upgrade of a replicated group that is working without one of its pods. An update waits
only for the pods of a higher number and ignores the disruption budget, so it would stop a second
pod. A group without a majority has nothing to lose, and a paused update stops no pod.
*/}}
{{- define "hopwire.guardMajority" -}}
{{- $name := include "hopwire.fullname" . -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $staying := min .spec.replicas (include "hopwire.replicas" $) | int -}}
{{- $down := list -}}
{{- range $n := until $staying -}}
{{- $pod := printf "%s-%d" $name $n -}}
{{- $isReady := false -}}
{{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" list -}}
{{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True")) -}}
{{- end -}}
{{- if not $isReady }}{{ $down = append $down $pod }}{{ end -}}
{{- end -}}
{{- $isPaused := ge (dig "spec" "updateStrategy" "rollingUpdate" "partition" 0 . | int) (int .spec.replicas) -}}
{{- if and $down (lt (mul 2 (len $down)) $staying) (not $isPaused) -}}
{{- fail (printf "%s is not ready, and the update would stop another pod of the group; wait for it, or pause the update first: kubectl -n %s patch statefulset %s -p '{\"spec\":{\"updateStrategy\":{\"rollingUpdate\":{\"partition\":99}}}}'" (join " and " $down) $.Release.Namespace $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The metadata of an object of syncguard.yaml. The arguments are the context, a name and a wave. */}}
{{- define "hopwire.guardMetadata" -}}
name: {{ index . 1 }}
namespace: {{ (index . 0).Release.Namespace | quote }}
labels: {{- include "hopwire.labels" (index . 0) | nindent 2 }}
annotations:
  argocd.argoproj.io/hook: PreSync
  argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
  argocd.argoproj.io/sync-wave: {{ index . 2 | quote }}
  helm.sh/hook: test
  helm.sh/hook-weight: {{ index . 2 | quote }}
{{- end -}}

{{- define "hopwire.validate" -}}
{{- if and .Release.IsUpgrade (eq .Values.mode "replicated") -}}
{{- include "hopwire.guardMajority" . -}}
{{- end -}}
{{- if and .Values.tls.needClientAuth (not (include "hopwire.tlsSecret" .)) -}}
{{- fail "tls.needClientAuth needs tls.secretName or tls.generate" -}}
{{- end -}}
{{- if and .Values.tls.generate .Values.tls.secretName -}}
{{- fail "tls.generate and tls.secretName exclude each other; remove one" -}}
{{- end -}}
{{- if and .Values.relayClients (ne .Values.mode "replicated") -}}
{{- fail "relayClients needs the mode replicated" -}}
{{- end -}}
{{- range $port := .Values.ports -}}
{{- if and (include "hopwire.servesJMX" $) (eq (int $port) 1099) -}}
{{- fail "jmx.enabled needs the port 1099; change it in ports" -}}
{{- end -}}
{{- end -}}
{{- $users := list "mesh" .Values.auth.username -}}
{{- range .Values.auth.users -}}
{{- if has .name $users }}{{ fail (printf "auth.users: the name %s is taken; choose another" .name) }}{{ end -}}
{{- $users = append $users .name -}}
{{- end -}}
{{- if and .Values.auth.rights (contains "authorizationPlugin" .Values.config.plugins) -}}
{{- fail "auth.rights and an authorizationPlugin in config.plugins exclude each other; remove one" -}}
{{- end -}}
{{- $policy := .Values.networkPolicy | default dict -}}
{{- if and $policy.enabled $policy.restrictEgress (eq .Values.mode "failover") (not $policy.egress) -}}
{{- fail "networkPolicy.restrictEgress keeps the pods from their database; add a rule to networkPolicy.egress" -}}
{{- end -}}
{{- $open := without (values .Values.ports | toStrings) "0" -}}
{{- if not $open -}}
{{- fail "all ports are 0; give at least one protocol a port" -}}
{{- end -}}
{{- if ne (len $open) (len (uniq $open)) -}}
{{- fail "two protocols have the same port; change one in ports" -}}
{{- end -}}
{{- $pods := include "hopwire.replicas" . | int -}}
{{- if and (eq .Values.mode "replicated") (or (eq (mod $pods 2) 0) (gt $pods 15)) -}}
{{- fail "mode replicated needs an odd number of replicas up to 15, usually 3 or 5" -}}
{{- end -}}
{{- if eq .Values.mode "failover" -}}
{{- if not (and .Values.failover.url .Values.failover.existingSecret) -}}
{{- fail "mode failover needs failover.url and failover.existingSecret" -}}
{{- end -}}
{{- if regexMatch "(?i)[?&]password=" .Values.failover.url -}}
{{- fail "failover.url has a password; put it into failover.existingSecret" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* An upgrade with --reuse-values may lack the value jmx. */}}
{{- define "hopwire.servesJMX" -}}
{{- if (.Values.jmx | default dict).enabled }}true{{ end -}}
{{- end -}}
