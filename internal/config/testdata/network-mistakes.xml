<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="a">
    <networkConnectors>
      <networkConnector prefetchSize="0" networkTTL="-2" uri="static:(tcp://b)"/>
      <networkConnector uri="statik:(tcp://b:1)"/>
      <networkConnector uri="static:(tcp://b:1"/>
      <networkConnector uri="masterslave:(tcp://b:1)"/>
      <networkConnector uri="static:(https://b:1)" consumerPriorityBase="200"/>
      <networkConnector duplex="yes" uri="static:(tcp://b:1)">
        <dynamicallyIncludedDestinations><queue physicalName=" "/><que physicalName="a"/></dynamicallyIncludedDestinations>
        <excludeDestinations><queue physicalName="b"/></excludeDestinations>
      </networkConnector>
      <networkConnector/>
    </networkConnectors>
  </broker>
</beans>
