<?xml version="1.0" encoding="UTF-8"?>
<!-- A broker with a duplex bridge to hub.xml. The bridge needs no password: each end knows the
     other by its certificate. docs/security/security.md explains it. -->
<beans xmlns="http://www.springframework.org/schema/beans">
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="shop"
          dataDirectory="${activemq.data}">
    <networkConnectors>
      <networkConnector name="to-hub" uri="static:(ssl://localhost:61617)" duplex="true"/>
    </networkConnectors>
    <plugins>
      <runtimeConfigurationPlugin checkPeriod="1000"/>
      <jaasDualAuthenticationPlugin/>
      <authorizationPlugin>
        <map>
          <authorizationMap>
            <authorizationEntries>
              <authorizationEntry queue="orders.&gt;" read="applications,bridges"
                                  write="applications,bridges" admin="applications,bridges"/>
              <authorizationEntry topic="ActiveMQ.Advisory.&gt;" read="applications,bridges"
                                  write="applications,bridges" admin="applications,bridges"/>
            </authorizationEntries>
          </authorizationMap>
        </map>
      </authorizationPlugin>
    </plugins>
    <sslContext>
      <sslContext keyStore="${activemq.conf}/keys/shop.pem"
                  trustStore="${activemq.conf}/keys/ca.pem"/>
    </sslContext>
    <transportConnectors>
      <transportConnector name="applications" uri="tcp://127.0.0.1:61626"/>
    </transportConnectors>
  </broker>
</beans>
