<?xml version="1.0" encoding="UTF-8"?>
<!-- The hub of a secured network. Bridges connect over TLS and log in with their certificate.
     Applications on this machine log in with a password. docs/security/security.md explains it. -->
<beans xmlns="http://www.springframework.org/schema/beans">
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="hub"
          dataDirectory="${activemq.data}">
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
      <sslContext keyStore="${activemq.conf}/keys/hub.pem"
                  trustStore="${activemq.conf}/keys/ca.pem"/>
    </sslContext>
    <transportConnectors>
      <transportConnector name="bridges" uri="ssl://127.0.0.1:61617?needClientAuth=true"/>
      <transportConnector name="applications" uri="tcp://127.0.0.1:61616"/>
    </transportConnectors>
  </broker>
</beans>
