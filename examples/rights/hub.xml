<?xml version="1.0" encoding="UTF-8"?>
<!-- A broker with authentication and authorization. Applications and another broker's bridge get
     only the permissions that they need. Change the passwords, then start it with:
     hopwire start examples/rights/hub.xml -->
<beans xmlns="http://www.springframework.org/schema/beans"
       xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
       xsi:schemaLocation="http://www.springframework.org/schema/beans
                           http://www.springframework.org/schema/beans/spring-beans.xsd
                           http://activemq.apache.org/schema/core
                           http://activemq.apache.org/schema/core/activemq-core.xsd">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="hub"
          dataDirectory="data/rights">
    <plugins>
      <simpleAuthenticationPlugin>
        <users>
          <authenticationUser username="admin" password="change-me" groups="admins,users"/>
          <authenticationUser username="shop" password="change-me" groups="users"/>
          <authenticationUser username="link" password="change-me" groups="bridges"/>
        </users>
      </simpleAuthenticationPlugin>
      <authorizationPlugin>
        <map>
          <authorizationMap>
            <authorizationEntries>
              <authorizationEntry queue="&gt;" read="admins" write="admins" admin="admins"/>
              <authorizationEntry topic="&gt;" read="admins" write="admins" admin="admins"/>
              <!-- The applications' queues. Bridges may create them and forward into them. -->
              <authorizationEntry queue="orders.&gt;" read="users" write="users,bridges"
                                  admin="users,bridges"/>
              <!-- Clients need the advisories about temporary destinations, and bridges also need
                   those about consumers. ActiveMQ requires a single entry that covers all of these
                   topics, and the permission to create them. -->
              <authorizationEntry topic="ActiveMQ.Advisory.&gt;" read="users,bridges"
                                  write="users,bridges" admin="users,bridges"/>
            </authorizationEntries>
          </authorizationMap>
        </map>
      </authorizationPlugin>
    </plugins>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://127.0.0.1:61616"/>
    </transportConnectors>
  </broker>
</beans>
