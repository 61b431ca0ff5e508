<?xml version="1.0" encoding="UTF-8"?>
<!-- All three members of a replicated store use this file. To run them on one machine:

       export REPLICATION_TOKEN=$(openssl rand -hex 16)
       hopwire start -D member=1 examples/replicated/broker.xml &
       hopwire start -D member=2 examples/replicated/broker.xml &
       hopwire start -D member=3 examples/replicated/broker.xml &
       hopwire members

     Clients connect to
     failover:(tcp://127.0.0.1:61611,tcp://127.0.0.1:61612,tcp://127.0.0.1:61613)?nested.connectionTimeout=2000&nested.soTimeout=7000
     On three machines, list their host names in members, and remove bind. -->
<beans xmlns="http://www.springframework.org/schema/beans">
  <!-- Takes the values of the placeholders from -D options and from the environment. -->
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>

  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="hub" schedulerSupport="true"
          dataDirectory="data/replicated-${member:1}">
    <persistenceAdapter>
      <replicatedStore bind="tcp://127.0.0.1:6162${member:1}" securityToken="${REPLICATION_TOKEN:}"
          members="tcp://127.0.0.1:61621,tcp://127.0.0.1:61622,tcp://127.0.0.1:61623"/>
    </persistenceAdapter>
    <transportConnectors>
      <!-- With this option, clients and bridges leave an unresponsive master after about 5 s. -->
      <transportConnector name="openwire"
          uri="tcp://127.0.0.1:6161${member:1}?wireFormat.offeredInactivityDuration=2000"/>
    </transportConnectors>
  </broker>
</beans>
