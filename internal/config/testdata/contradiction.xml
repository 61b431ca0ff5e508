<broker brokerName="localhost" xmlns="http://activemq.apache.org/schema/core">
  <networkConnectors>
    <networkConnector uri="static:(tcp://hub:61616)">
      <dynamicallyIncludedDestinations>
        <queue physicalName="A.>"/><queue physicalName="A.secret.x"/><topic physicalName="B"/>
      </dynamicallyIncludedDestinations>
      <staticallyIncludedDestinations><queue physicalName="B"/></staticallyIncludedDestinations>
      <excludedDestinations><queue physicalName="A.secret.>"/><queue physicalName="B"/></excludedDestinations>
    </networkConnector>
  </networkConnectors>
</broker>
