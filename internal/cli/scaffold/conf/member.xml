<?xml version="1.0" encoding="UTF-8"?>
<!--
  Member @N@ of three that keep one store together. They elect a master, and with relayClients
  the others pass their clients on to it.
  Keep this file private, because it has the members' token.
  After a change, run "hopwire check" on all three files, and restart one member at a time.
-->
<beans xmlns="http://www.springframework.org/schema/beans">

  <!-- Fills in placeholders from -D options and the environment. -->
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>

  <!--
    All members have the same brokerName.
    activemq.data is the directory "data" beside "conf", unless ACTIVEMQ_DATA is set.
    A stop waits up to 20 s for consumers to finish the messages that they have received.
  -->
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="localhost"
          dataDirectory="${activemq.data}" schedulerSupport="true" stopGracePeriod="20000">

    <!--
      These members share one machine, for a trial. Given the option hosts, "hopwire init" writes
      a secured group for three machines.
    -->
    <persistenceAdapter>
      <replicatedStore directory="${activemq.data}/member-@N@" bind="@BIND@"
          members="@MEMBERS@"
          securityToken="@TOKEN@" relayClients="true"/>
    </persistenceAdapter>

    <!-- Producers are blocked by flow control when one of these limits is reached. -->
    <systemUsage>
      <systemUsage>
        <memoryUsage><memoryUsage limit="256 mb"/></memoryUsage>
        <storeUsage><storeUsage limit="10 gb"/></storeUsage>
        <tempUsage><tempUsage limit="2 gb"/></tempUsage>
      </systemUsage>
    </systemUsage>

    <!--
      Only clients on this machine can connect. To accept others, add a simpleAuthenticationPlugin,
      then change 127.0.0.1 to 0.0.0.0.
      With offeredInactivityDuration, clients and bridges leave an unresponsive master after about
      5 s. If you raise it, keep the soTimeout in the clients' URL at three times its value plus 1000.
    -->
    <transportConnectors>
      <transportConnector name="openwire" uri="@CLIENTS@?wireFormat.offeredInactivityDuration=2000"/>
    </transportConnectors>
  </broker>
</beans>
