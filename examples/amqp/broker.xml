<broker xmlns="http://activemq.apache.org/schema/core" brokerName="amqp" persistent="false">
  <transportConnectors>
    <transportConnector name="openwire" uri="tcp://127.0.0.1:61616"/>
    <transportConnector name="amqp" uri="amqp://127.0.0.1:5672"/>
  </transportConnectors>
</broker>
