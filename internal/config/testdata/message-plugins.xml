<beans xmlns="http://www.springframework.org/schema/beans">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="b" persistent="false">
    <plugins>
      <forcePersistencyModeBrokerPlugin/>
      <discardingDLQBrokerPlugin dropAll="false" dropTemporaryTopics="false" dropOnly="a\..* (?!keep).*"/>
      <discardingDLQBrokerPlugin dropOnly="b"/>
      <traceBrokerPathPlugin stampProperty=""/>
      <destinationPathSeparatorPlugin/>
    </plugins>
    <transportConnectors><transportConnector uri="tcp://127.0.0.1:61616"/></transportConnectors>
  </broker>
</beans>
