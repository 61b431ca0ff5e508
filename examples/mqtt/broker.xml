<broker xmlns="http://activemq.apache.org/schema/core" brokerName="mqtt" persistent="false">
  <transportConnectors>
    <transportConnector name="openwire" uri="tcp://127.0.0.1:61616"/>
    <transportConnector name="mqtt" uri="mqtt://127.0.0.1:1883"/>
  </transportConnectors>
</broker>
