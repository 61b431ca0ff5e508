<?xml version="1.0" encoding="UTF-8"?>
<!--
  Configuration of one Hopwire broker. The format is ActiveMQ Classic's, and ActiveMQ starts on
  this file too. After a change, run "hopwire check" on this file and restart the broker.
-->
<beans xmlns="http://www.springframework.org/schema/beans"
       xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
       xsi:schemaLocation="http://www.springframework.org/schema/beans
                           http://www.springframework.org/schema/beans/spring-beans.xsd
                           http://activemq.apache.org/schema/core
                           http://activemq.apache.org/schema/core/activemq-core.xsd">

  <!-- Fills in placeholders from credentials.properties, -D options and the environment. -->
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer">
    <property name="locations">
      <value>file:${activemq.conf}/credentials.properties</value>
    </property>
  </bean>

  <!--
    Every broker in a network needs its own brokerName.
    activemq.data is the directory "data" beside "conf", unless ACTIVEMQ_DATA is set.
    The scheduler delivers delayed and repeated messages when they are due.
    A stop waits up to 20 s for consumers to finish the messages that they have received.
    ActiveMQ skips that attribute because of its prefix.
  -->
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="localhost"
          dataDirectory="${activemq.data}" schedulerSupport="true"
          xmlns:hopwire="urn:hopwire" hopwire:stopGracePeriod="20000">

    <destinationPolicy>
      <policyMap>
        <policyEntries>
          <!-- In a network, let messages go back to a broker that they came from when their
               consumer has moved there. Without this they would stay here. -->
          <policyEntry queue="&gt;">
            <networkBridgeFilterFactory>
              <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true" selectorAware="true"/>
            </networkBridgeFilterFactory>
          </policyEntry>
        </policyEntries>
      </policyMap>
    </destinationPolicy>

    <!--
      Uncomment this to bridge to another Hopwire or ActiveMQ broker. A duplex bridge forwards in
      both directions, so declare it on one side only. Between Hopwire brokers, messages and MQTT
      devices reach any distance; networkTTL="1" in place of routing limits them to the neighbour.
      Remove routing if ActiveMQ reads this file. If either broker requires a login, add
      userName="bridge" password="${bridge.password}". If clients fail over between Hopwire
      brokers, or reach them through a load balancer, start each with HOPWIRE_CLIENTS=any-broker.
    -->
    <!--
    <networkConnectors>
      <networkConnector name="to-peer" uri="static:(tcp://peer.example:61616)" duplex="true"
                        routing="true"/>
    </networkConnectors>
    -->

    <!-- The store has a fixed directory, so renaming the broker keeps its messages. -->
    <persistenceAdapter>
      <kahaDB directory="${activemq.data}/store"/>
    </persistenceAdapter>

    <!-- Uncomment this to require a login, and set the passwords in credentials.properties. -->
    <!--
    <plugins>
      <simpleAuthenticationPlugin>
        <users>
          <authenticationUser username="app" password="${app.password}" groups="users"/>
          <authenticationUser username="bridge" password="${bridge.password}" groups="bridges"/>
        </users>
      </simpleAuthenticationPlugin>
    </plugins>
    -->

    <!-- Producers are blocked by flow control when one of these limits is reached. -->
    <systemUsage>
      <systemUsage>
        <memoryUsage><memoryUsage limit="256 mb"/></memoryUsage>
        <storeUsage><storeUsage limit="10 gb"/></storeUsage>
        <tempUsage><tempUsage limit="2 gb"/></tempUsage>
      </systemUsage>
    </systemUsage>

    <!--
      Only clients on this machine can connect. To accept others, require a login (above), then
      change 127.0.0.1 to 0.0.0.0. These connections are not encrypted. Remove the protocols that
      you do not use. A second broker on this machine needs other ports.
      Other protocols receive an AMQP client's message in AMQP's encoding. To convert it to text,
      bytes or a map, add the option transport.transformer=jms to the uri of "amqp".
    -->
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://127.0.0.1:61616"/>
      <transportConnector name="stomp" uri="stomp://127.0.0.1:61613"/>
      <transportConnector name="mqtt" uri="mqtt://127.0.0.1:1883"/>
      <transportConnector name="amqp" uri="amqp://127.0.0.1:5672"/>
    </transportConnectors>
  </broker>

  <!-- The console, the API and the metrics. Every user of this machine can read and delete messages
       there, unless the broker requires a login (above) or starts with the option http-users.
       Hopwire knows the bean by its id, and ActiveMQ skips an abstract bean. -->
  <bean id="hopwireConsole" class="org.eclipse.jetty.server.ServerConnector" abstract="true">
    <property name="host" value="127.0.0.1"/>
    <property name="port" value="8161"/>
  </bean>
</beans>
