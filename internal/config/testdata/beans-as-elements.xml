<beans xmlns="http://www.springframework.org/schema/beans"
       xmlns:amq="http://activemq.apache.org/schema/core"
       xmlns:p="http://www.springframework.org/schema/p"
       xmlns:util="http://www.springframework.org/schema/util">
  <import resource="beans-as-elements.inc"/>
  <bean id="base" abstract="true" class="org.apache.activemq.broker.region.policy.PolicyEntry"
        p:queuePrefetch="3" p:memoryLimit="1 mb"/>
  <amq:policyMap id="policies">
    <amq:policyEntries>
      <bean parent="base" p:queue="a.&gt;" p:queuePrefetch="4">
        <property name="deadLetterStrategy">
          <bean class="org.apache.activemq.broker.region.policy.SharedDeadLetterStrategy"
                p:deadLetterQueue-ref="dead"/>
        </property>
      </bean>
    </amq:policyEntries>
  </amq:policyMap>
  <bean id="dead" class="org.apache.activemq.command.ActiveMQQueue"><constructor-arg value="dead"/></bean>
  <util:list id="created"><ref bean="dead"/><amq:topic physicalName="news"/></util:list>
  <amq:connectionFactory id="client" brokerURL="vm://a"/>
  <amq:tempUsage id="forgotten" limit="1 gb"/>
  <amq:broker destinationPolicy="#policies" destinations="#created" persistenceAdapter="#store">
    <property name="transportConnectorURIs"><list><value>tcp://127.0.0.1:0</value></list></property>
    <amq:plugins><ref bean="login"/></amq:plugins>
  </amq:broker>
</beans>
