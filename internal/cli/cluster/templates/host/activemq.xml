<?xml version="1.0" encoding="UTF-8"?>
<!--
  This file is the same on every host; host.properties has what differs. Edit it in the directory
  "shared", and run "hopwire deploy". Users, permissions and policies apply within seconds. For
  other changes, that command restarts one host after another.
-->
<beans xmlns="http://www.springframework.org/schema/beans">

  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer">
    <property name="fileEncoding" value="UTF-8"/>
    <property name="locations">
      <list>
        <value>file:${activemq.conf}/host.properties</value>
        <value>file:${activemq.conf}/credentials.properties</value>
@MEMBERS_FILE@
      </list>
    </property>
  </bean>

  <!--
    activemq.data is the directory "data" beside "conf"; in the packages, /var/lib/hopwire/data.
    A stop waits up to 20 s for consumers to finish the messages that they have received.
    Only the users in peerGroups may connect as a bridge.
  -->
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="${host.brokerName}"
          dataDirectory="${activemq.data}" schedulerSupport="true"
          stopGracePeriod="20000" peerGroups="bridges"@ATTRIBUTES@>

    <destinationPolicy>
      <policyMap>
        <policyEntries>
          <!--
            At its storeLimit, only the producers of that destination wait. So one dead consumer
            cannot use up the storeUsage below, which would stop all producers.
          -->
          <policyEntry topic=">" storeLimit="2 gb"/>
          <!--
            In a mesh, a message stays on its host while the consumers there keep up. A message
            group waits up to ten minutes for its earlier messages on a host that was stopped.
          -->
          <policyEntry queue=">" storeLimit="2 gb"
                       preferLocalConsumers="true" networkGroupStopWait="600000">
            <!-- Messages follow a consumer that moves to another broker, even to ActiveMQ. -->
            <networkBridgeFilterFactory>
              <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true" selectorAware="true"/>
            </networkBridgeFilterFactory>
          </policyEntry>
        </policyEntries>
      </policyMap>
    </destinationPolicy>

@KIND@

    <plugins>
      <runtimeConfigurationPlugin checkPeriod="2000"/>

      <!-- Give each application a user of its own, with its password in credentials.properties. -->
      <simpleAuthenticationPlugin>
        <users>
          <authenticationUser username="app" password="${app.password}" groups="applications"/>
          <authenticationUser username="bridge" password="${bridge.password}" groups="bridges"/>
        </users>
      </simpleAuthenticationPlugin>

      <!--
        The group "applications" may use every queue and topic. A user in another group may use
        only what an entry grants to that group, such as:
          <authorizationEntry queue="orders.>" read="shop" write="shop" admin="shop"/>
        admin is the permission to create and remove a destination.
      -->
      <authorizationPlugin>
        <map>
          <authorizationMap>
            <authorizationEntries>
              <authorizationEntry queue=">" read="applications,bridges"
                                  write="applications,bridges" admin="applications,bridges"/>
              <authorizationEntry topic=">" read="applications,bridges"
                                  write="applications,bridges" admin="applications,bridges"/>
              <!-- Java clients subscribe to these when they connect. -->
              <authorizationEntry topic="ActiveMQ.Advisory.TempQueue" read="*"/>
              <authorizationEntry topic="ActiveMQ.Advisory.TempTopic" read="*"/>
            </authorizationEntries>
          </authorizationMap>
        </map>
      </authorizationPlugin>
    </plugins>

    <!-- A running broker picks up a new host.pem. -->
    <sslContext>
      <sslContext keyStore="${activemq.conf}/host.pem" trustStore="${activemq.conf}/ca.pem"/>
    </sslContext>

    <!-- Producers wait at these limits, which suit a host with 2 GiB of memory and 40 GB of disk. -->
    <systemUsage>
      <systemUsage>
        <memoryUsage><memoryUsage limit="512 mb"/></memoryUsage>
        <storeUsage><storeUsage limit="10 gb"/></storeUsage>
        <tempUsage><tempUsage limit="2 gb"/></tempUsage>
        <jobSchedulerUsage><jobSchedulerUsage limit="1 gb"/></jobSchedulerUsage>
      </systemUsage>
    </systemUsage>

    <!--
      Remove the protocols that you do not use. With offeredInactivityDuration, OpenWire clients
      leave a host that does not respond after about 5 s. If you raise it, keep the soTimeout in the
      clients' URL at three times its value plus 1000.
      Other protocols receive an AMQP client's message in AMQP's encoding. To convert it to text,
      bytes or a map, add the option transport.transformer=jms to the uri of "amqp".
    -->
    <transportConnectors>
      <transportConnector name="openwire"
          uri="ssl://${host.listen}:61617?wireFormat.offeredInactivityDuration=2000@AND_PROXY@"/>
      <transportConnector name="stomp" uri="stomp+ssl://${host.listen}:61614@PROXY@"/>
      <transportConnector name="mqtt" uri="mqtt+ssl://${host.listen}:8883@PROXY@"/>
      <transportConnector name="amqp" uri="amqp+ssl://${host.listen}:5671@PROXY@"/>
@BRIDGE_CONNECTOR@
    </transportConnectors>
  </broker>

  <!-- The console, the API and the metrics. -->
  <bean id="hopwireConsole" class="org.eclipse.jetty.server.ServerConnector" abstract="true">
    <property name="host" value="${host.listen}"/>
    <property name="port" value="8161"/>
    <property name="keyStorePath" value="${activemq.conf}/host.pem"/>
    <property name="users" value="${activemq.conf}/console-users.properties"/>
    <property name="publicUrl" value="https://${host.name}:8161/"/>
  </bean>
</beans>
