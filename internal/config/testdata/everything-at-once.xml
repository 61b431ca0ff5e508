<beans xmlns="http://www.springframework.org/schema/beans"
       xmlns:amq="http://activemq.apache.org/schema/core"
       xmlns:p="http://www.springframework.org/schema/p"
       xmlns:util="http://www.springframework.org/schema/util">
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>
  <import resource="jetty.xml"/>
  <amq:retainedMessageSubscriptionRecoveryPolicy id="loop" wrapped="#loop"/>
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="${name}" schedulerSupport="true"
          systemUsage="#limits">
    <destinationPolicy><policyMap><policyEntries>
      <policyEntry qeue="a" subscriptionRecoveryPolicy="#loop"/>
    </policyEntries></policyMap></destinationPolicy>
    <persistenceAdapter><replicatedLevelDB zkPath="${unread}"/></persistenceAdapter>
    <networkConnectors><networkConnector url="static:(tcp://a:1)"/></networkConnectors>
    <transportConnectors>
      <transportConnector name="a" uri="tcp://127.0.0.1:${port}"/>
      <transportConnector name="b" uri="stomp://127.0.0.1:1"/>
    </transportConnectors>
    <shutdownHooks><bean xmlns="http://www.springframework.org/schema/beans" class="a.Hook"/></shutdownHooks>
  </broker>
</beans>
