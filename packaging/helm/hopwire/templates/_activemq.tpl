{{/* activemq.xml. Only that of a replicated group may depend on replicas, because a change restarts every pod. */}}
{{- define "hopwire.activemq" -}}
{{- $mesh := eq .Values.mode "mesh" -}}
{{- $replicated := eq .Values.mode "replicated" -}}
{{- $tls := ne (include "hopwire.tlsSecret" .) "" -}}
{{- $schemes := dict "openwire" "tcp" "amqp" "amqp" "stomp" "stomp" "mqtt" "mqtt" "ws" "ws" -}}
{{- if $tls -}}
{{- $schemes = dict "openwire" "ssl" "amqp" "amqp+ssl" "stomp" "stomp+ssl" "mqtt" "mqtt+ssl" "ws" "wss" -}}
{{- end -}}
{{- $options := "wireFormat.maxFrameSize=104857600" -}}
{{- if .Values.tls.needClientAuth }}{{ $options = print $options "&amp;needClientAuth=true" }}{{ end -}}
<beans xmlns="http://www.springframework.org/schema/beans">
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>
  {{- if eq .Values.mode "failover" }}
  {{- $class := "org.postgresql.ds.PGSimpleDataSource" }}
  {{- if not (hasPrefix "jdbc:postgresql:" .Values.failover.url) }}
  {{- $class = "org.springframework.jdbc.datasource.DriverManagerDataSource" }}
  {{- end }}
  <bean id="database" class="{{ $class }}">
    <property name="url" value="{{ html .Values.failover.url }}"/>
    <property name="user" value="{{ html .Values.failover.username }}"/>
    <property name="password" value={{ include "hopwire.variable" "HOPWIRE_DATABASE_PASSWORD" }}/>
  </bean>
  {{- end }}
  <broker xmlns="http://activemq.apache.org/schema/core" dataDirectory="${activemq.data}"
      {{- range $name, $value := .Values.config.attributes }}
      {{ $name }}="{{ ternary (int64 $value) $value (kindIs "float64" $value) | toString | html }}"
      {{- end }}
      {{- $roams := and $mesh .Values.mesh.roamingClients .Values.mesh.followDurable }}
      {{- if and .Values.auth.rights (not (hasKey .Values.config.attributes "peerGroups")) }}
      peerGroups="brokers"
      {{- end }}
      {{- if $mesh }}
      {{- if and $roams (not (hasKey .Values.config.attributes "roamingClients")) }}
      roamingClients="true"
      {{- end }}
      {{- if and .Values.mesh.leaveOnDiskStall (not (hasKey .Values.config.attributes "leaveOnDiskStall")) }}
      leaveOnDiskStall="true"
      {{- end }}
      brokerName="${POD_NAME}" followDurable="{{ .Values.mesh.followDurable }}">
      {{- else }}
      brokerName="{{ include "hopwire.fullname" . }}">
      {{- end }}
    <destinationPolicy>
      <policyMap>
        <policyEntries>
          {{- if $mesh }}
          <!-- Messages follow a consumer that reconnects to another pod. -->
          <policyEntry queue=">"{{ if .Values.mesh.preferLocalConsumers }}{{ ` preferLocalConsumers="true"` }}{{ end }}>
            <networkBridgeFilterFactory>
              <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true" selectorAware="true"/>
            </networkBridgeFilterFactory>
          </policyEntry>
          {{- end }}
          {{- with .Values.config.policyEntries }}{{ trim . | nindent 10 }}{{ end }}
        </policyEntries>
      </policyMap>
    </destinationPolicy>
    <networkConnectors>
      {{- if $mesh }}
      <networkConnector name="mesh" userName="mesh"
          {{- with .Values.mesh.inDoubtTimeout }}
          inDoubtTimeout="{{ ternary . (int64 .) (kindIs "string" .) }}"
          {{- end }}
          password={{ include "hopwire.variable" "HOPWIRE_MESH_PASSWORD" }}
          uri="dns://_mesh._tcp.{{ include "hopwire.podDomain" . }}?transportType={{ $schemes.openwire }}&amp;refreshInterval=2000&amp;maxReconnectDelay=2000"/>
      {{- end }}
      {{- with .Values.config.networkConnectors }}{{ trim . | nindent 6 }}{{ end }}
    </networkConnectors>
    <persistenceAdapter>
      {{- if $mesh }}
      <kahaDB directory="${activemq.data}/kahadb"/>
      {{- else if $replicated }}
      {{- $members := list }}
      {{- range include "hopwire.replicas" . | int | until }}
      {{- $members = append $members (printf "%s://%s-%d.%s:61618" $schemes.openwire (include "hopwire.fullname" $) . (include "hopwire.podDomain" $)) }}
      {{- end }}
      <replicatedStore directory="${activemq.data}/store"
          bind="{{ $schemes.openwire }}://${HOPWIRE_BIND}:61618{{ if .Values.tls.needClientAuth }}?needClientAuth=true{{ end }}"
          advertise="{{ $schemes.openwire }}://${POD_NAME}.{{ include "hopwire.podDomain" . }}:61618"
          members="{{ join "," $members }}"
          {{- with .Values.electionTimeout }}
          electionTimeout="{{ int . }}"
          {{- end }}
          {{- if .Values.relayClients }}
          relayClients="true"
          {{- end }}
          securityToken={{ include "hopwire.variable" "HOPWIRE_REPLICATION_TOKEN" }}/>
      {{- else }}
      <jdbcPersistenceAdapter dataSource="#database" lockKeepAlivePeriod="{{ mul .Values.failover.leaseSeconds 250 }}">
        <locker>
          <lease-database-locker leaseHolderId="${POD_NAME}" lockAcquireSleepInterval="{{ mul .Values.failover.leaseSeconds 1000 }}"/>
        </locker>
      </jdbcPersistenceAdapter>
      {{- end }}
    </persistenceAdapter>
    <plugins>
      <simpleAuthenticationPlugin>
        <users>
          <authenticationUser username="{{ .Values.auth.username }}" groups="clients"
              password={{ include "hopwire.variable" "HOPWIRE_CLIENT_PASSWORD" }}/>
          {{- if $mesh }}
          <authenticationUser username="mesh" groups="brokers"
              password={{ include "hopwire.variable" "HOPWIRE_MESH_PASSWORD" }}/>
          {{- end }}
          {{- range $user := .Values.auth.users }}
          <authenticationUser username="{{ $user.name }}" groups="{{ join "," $user.groups }}"
              password={{ include "hopwire.variable" (include "hopwire.passwordVariable" $user) }}/>
          {{- end }}
          {{- with .Values.config.users }}{{ trim . | nindent 10 }}{{ end }}
        </users>
      </simpleAuthenticationPlugin>
      {{- with .Values.auth.rights }}
      <authorizationPlugin>
        <map>
          <authorizationMap>
            <authorizationEntries>
              <authorizationEntry queue=">" read="brokers" write="brokers" admin="brokers"/>
              <authorizationEntry topic=">" read="brokers" write="brokers" admin="brokers"/>
              <!-- OpenWire clients subscribe to these when they connect. -->
              <authorizationEntry topic="ActiveMQ.Advisory.TempQueue" read="*"/>
              <authorizationEntry topic="ActiveMQ.Advisory.TempTopic" read="*"/>
              {{- range . }}
              <authorizationEntry
                  {{- range $name, $value := . }} {{ $name }}="{{ join "," $value | html }}"{{ end }}/>
              {{- end }}
            </authorizationEntries>
          </authorizationMap>
        </map>
      </authorizationPlugin>
      {{- end }}
      {{- with .Values.config.plugins }}{{ trim . | nindent 6 }}{{ end }}
    </plugins>
    {{- if $tls }}
    <sslContext>
      <sslContext keyStore="/etc/hopwire/tls/tls.crt" keyFile="/etc/hopwire/tls/tls.key"
          {{- if or $mesh $replicated .Values.tls.needClientAuth }} trustStore="/etc/hopwire/tls/ca.crt"{{ end }}/>
    </sslContext>
    {{- end }}
    <transportConnectors>
      {{- /* An upgrade with --reuse-values may lack the value. */}}
      {{- $offered := default 2000 .Values.offeredInactivityDuration | int64 }}
      {{- range $name := list "openwire" "amqp" "stomp" "mqtt" "ws" }}
      {{- with get $.Values.ports $name }}
      <transportConnector name="{{ $name }}" uri="{{ get $schemes $name }}://${HOPWIRE_BIND}:{{ int . }}?{{ $options }}{{ if and (eq $name "openwire") (has $.Values.mode (list "failover" "replicated")) }}&amp;wireFormat.offeredInactivityDuration={{ $offered }}{{ end }}"/>
      {{- end }}
      {{- end }}
      {{- if $mesh }}
      <!-- Only for the other pods. It stays open while a pod hands over its messages, and has no
           size limit of its own, so that it takes all that the ports above do. -->
      <transportConnector name="mesh" uri="{{ $schemes.openwire }}://${HOPWIRE_BIND}:61618{{ if .Values.tls.needClientAuth }}?needClientAuth=true{{ end }}"/>
      {{- end }}
    </transportConnectors>
    {{- with .Values.config.broker }}{{ trim . | nindent 4 }}{{ end }}
  </broker>
</beans>
{{- end -}}
