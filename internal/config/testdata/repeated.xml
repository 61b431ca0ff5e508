<broker xmlns="http://activemq.apache.org/schema/core">
  <persistenceAdapter><levelDB/></persistenceAdapter>
  <persistenceAdapter><kahaDB directory="last"/></persistenceAdapter>
  <plugins><simpleAuthenticationPlugin/></plugins>
  <plugins><statisticsBrokerPlugin/></plugins>
  <networkConnectors><networkConnector uri="static:(tcp://a:1)"/></networkConnectors>
  <networkConnectors/>
  <transportConnectors><transportConnector name="old" uri="tcp://127.0.0.1:1"/></transportConnectors>
  <transportConnectors><transportConnector name="new" uri="tcp://127.0.0.1:2"/></transportConnectors>
</broker>
