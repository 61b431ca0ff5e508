<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="a">
    <persistent>false</persistent>
    <transportConnectors>
      <transportConnector name="ssl" uri="ssl://0.0.0.0:61617?transport.needClientAuth=true"/>
      <transportConnector name="tcp" uri="tcp://0.0.0.0:61616" messageAuthorizationPolicy="#p"/>
    </transportConnectors>
    <plugins><authorizationPlugin><map><simpleAuthorizationMap/></map></authorizationPlugin></plugins>
  </broker>
</beans>
