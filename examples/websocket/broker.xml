<broker xmlns="http://activemq.apache.org/schema/core" brokerName="websocket" persistent="false">
  <transportConnectors>
    <transportConnector name="openwire" uri="tcp://127.0.0.1:61616"/>
    <transportConnector name="ws" uri="ws://127.0.0.1:61614"/>
  </transportConnectors>
</broker>
