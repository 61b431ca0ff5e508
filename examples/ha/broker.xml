<?xml version="1.0" encoding="UTF-8"?>
<!-- Both brokers of a master/slave pair use this file. The one that holds the lease in the database
     is the master; the other waits, and opens its port when it takes over.
     examples/ha/run.sh starts a database and the pair, and shows a takeover. -->
<beans xmlns="http://www.springframework.org/schema/beans"
       xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
       xsi:schemaLocation="http://www.springframework.org/schema/beans
                           http://www.springframework.org/schema/beans/spring-beans.xsd
                           http://activemq.apache.org/schema/core
                           http://activemq.apache.org/schema/core/activemq-core.xsd">
  <!-- Takes the values of the placeholders from -D options and from the environment. -->
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>

  <bean id="postgres" class="org.postgresql.ds.PGSimpleDataSource">
    <property name="url" value="${DATABASE_URL:jdbc:postgresql://localhost:5432/hopwire}"/>
    <property name="user" value="${DATABASE_USER:hopwire}"/>
    <property name="password" value="${DATABASE_PASSWORD:}"/>
  </bean>

  <!-- The data directory holds only temporary files. Each broker needs its own. -->
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="hub"
          dataDirectory="${data:data/ha}">
    <persistenceAdapter>
      <jdbcPersistenceAdapter dataSource="#postgres" lockKeepAlivePeriod="1000">
        <!-- The slave takes over this many milliseconds after the master's last renewal. -->
        <locker>
          <lease-database-locker lockAcquireSleepInterval="${LEASE:3000}"/>
        </locker>
        <statements>
          <statements tablePrefix="example_"/>
        </statements>
      </jdbcPersistenceAdapter>
    </persistenceAdapter>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://127.0.0.1:${port:61616}"/>
    </transportConnectors>
  </broker>
</beans>
