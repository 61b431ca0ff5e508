<?xml version="1.0" encoding="UTF-8"?>
<!-- Broker b of a pair. It forwards messages to a when a has consumers for them. With
     replayWhenNoConsumers, messages that came from a go back to a when b has no consumer left.
     Start both brokers with:
     hopwire start examples/pair/a.xml examples/pair/b.xml -->
<beans xmlns="http://www.springframework.org/schema/beans"
       xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
       xsi:schemaLocation="http://www.springframework.org/schema/beans
                           http://www.springframework.org/schema/beans/spring-beans.xsd
                           http://activemq.apache.org/schema/core
                           http://activemq.apache.org/schema/core/activemq-core.xsd">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="b"
          dataDirectory="data/pair">
    <destinationPolicy>
      <policyMap>
        <policyEntries>
          <policyEntry queue="&gt;">
            <networkBridgeFilterFactory>
              <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true" selectorAware="true"/>
            </networkBridgeFilterFactory>
          </policyEntry>
        </policyEntries>
      </policyMap>
    </destinationPolicy>
    <networkConnectors>
      <networkConnector name="b-to-a" uri="static:(tcp://127.0.0.1:61616)"/>
    </networkConnectors>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://127.0.0.1:61626"/>
    </transportConnectors>
  </broker>
</beans>
