{{- $mesh := eq .Values.mode "mesh" -}}
{{- $failover := eq .Values.mode "failover" -}}
{{- $replicated := eq .Values.mode "replicated" -}}
{{- $scheme := ternary "HTTPS" "HTTP" (ne (include "hopwire.tlsSecret" .) "") -}}
{{- $secret := include "hopwire.secret" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "hopwire.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hopwire.labels" . | nindent 4 }}
spec:
  replicas: {{ include "hopwire.replicas" . }}
  serviceName: {{ include "hopwire.fullname" . }}-pods
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "hopwire.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "hopwire.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "hopwire.activemq" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ include "hopwire.fullname" . }}
      automountServiceAccountToken: {{ include "hopwire.usesAPI" . | default "false" }}
      enableServiceLinks: false
      # A minute and a half for the stops before and after the hand-over.
      terminationGracePeriodSeconds: {{ add 90 (ternary .Values.mesh.handOverSeconds 0 $mesh) }}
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
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "hopwire.selector" . | nindent 20 }}
        {{- end }}
      containers:
        - name: hopwire
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --routing
            - --http={{ lower $scheme }}://$(HOPWIRE_BIND):8161
            {{- if include "hopwire.tlsSecret" . }}
            - --http-key-store=/etc/hopwire/tls/tls.crt
            - --http-key-file=/etc/hopwire/tls/tls.key
            {{- end }}
            {{- if include "hopwire.servesJMX" . }}
            - --jmx={{ if include "hopwire.tlsSecret" . }}ssl://{{ end }}$(HOPWIRE_BIND):1099
            {{- if .Values.jmx.publicHost }}
            - --jmx-public-address={{ .Values.jmx.publicHost }}
            {{- else if include "hopwire.tlsSecret" . }}
            - --jmx-public-address=$(POD_NAME).{{ include "hopwire.podDomain" . }}
            {{- end }}
            {{- end }}
            {{- if include "hopwire.labelsMaster" . }}
            - --role-label=hopwire/role
            {{- else if and $mesh .Values.mesh.handOverSeconds }}
            - --hand-over={{ int .Values.mesh.handOverSeconds }}s
            - --peer-connector=mesh
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: HOPWIRE_BIND
              value: {{ quote .Values.bindAddress }}
            {{- include "hopwire.secretVariable" (list "HOPWIRE_CLIENT_PASSWORD" $secret "password") | nindent 12 }}
            {{- include "hopwire.secretVariable" (list "ACTIVEMQ_WEB_PASSWORD" $secret "console-password") | nindent 12 }}
            {{- include "hopwire.secretVariable" (list "HOPWIRE_METRICS_PASSWORD" $secret "metrics-password") | nindent 12 }}
            {{- if $mesh }}
            {{- include "hopwire.secretVariable" (list "HOPWIRE_MESH_PASSWORD" $secret "mesh-password") | nindent 12 }}
            {{- else if $replicated }}
            {{- include "hopwire.secretVariable" (list "HOPWIRE_REPLICATION_TOKEN" $secret "replication-token") | nindent 12 }}
            {{- else }}
            {{- include "hopwire.secretVariable" (list "HOPWIRE_DATABASE_PASSWORD" .Values.failover.existingSecret .Values.failover.passwordKey) | nindent 12 }}
            {{- end }}
            {{- range $user := .Values.auth.users }}
            {{- include "hopwire.secretVariable" (list (include "hopwire.passwordVariable" $user) $secret (print "password-" $user.name)) | nindent 12 }}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - name: console
              containerPort: 8161
            {{- if include "hopwire.servesJMX" . }}
            - name: jmx
              containerPort: 1099
            {{- end }}
            {{- if $mesh }}
            - name: mesh
              containerPort: 61618
            {{- else if $replicated }}
            - name: members
              containerPort: 61618
            {{- end }}
            {{- range $name, $port := .Values.ports }}
            {{- if $port }}
            - name: {{ $name }}
              containerPort: {{ int $port }}
            {{- end }}
            {{- end }}
          livenessProbe:
            httpGet:
              path: /health/live
              port: console
              scheme: {{ $scheme }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              {{- if $mesh }}
              path: /health/ready
              {{- else }}
              # A standby is ready when it could take over, and a rolling update waits for that.
              # Without relayClients, the label hopwire/role keeps clients away from it.
              path: /health/joined
              {{- end }}
              port: console
              scheme: {{ $scheme }}
            periodSeconds: 2
            timeoutSeconds: 2
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: conf
              mountPath: /opt/apache-activemq/conf
              readOnly: true
            - name: data
              mountPath: /opt/apache-activemq/data
            {{- if include "hopwire.tlsSecret" . }}
            - name: tls
              mountPath: /etc/hopwire/tls
              readOnly: true
            {{- end }}
            {{- if and $failover .Values.failover.caSecret }}
            - name: database
              mountPath: /etc/hopwire/database
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: conf
          configMap:
            name: {{ include "hopwire.fullname" . }}
        {{- with include "hopwire.tlsSecret" . }}
        - name: tls
          secret:
            secretName: {{ quote . }}
        {{- end }}
        {{- if $failover }}
        - name: data # only the temp store
          emptyDir: {}
        {{- with .Values.failover.caSecret }}
        - name: database
          secret:
            secretName: {{ quote . }}
            items:
              - key: ca.crt
                path: ca.crt
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- if not $failover }}
  {{- $storage := (get .Values .Values.mode).storage }}
  # Kubernetes keeps the volume of a pod that is scaled in, with whatever was not handed over.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $storage.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $storage.size }}
  {{- end }}
