<beans xmlns="http://www.springframework.org/schema/beans"
       xmlns:amq="http://activemq.apache.org/schema/core"
       xmlns:p="http://www.springframework.org/schema/p"
       xmlns:util="http://www.springframework.org/schema/util">
  <amq:kahaDB id="store" directory="file:/var/my%20store"/>
  <bean id="login" class="org.apache.activemq.security.SimpleAuthenticationPlugin">
    <property name="users">
      <list>
        <bean class="org.apache.activemq.security.AuthenticationUser">
          <constructor-arg value="ann"/><constructor-arg value="pw"/><constructor-arg value="staff"/>
        </bean>
      </list>
    </property>
  </bean>
  <bean id="server" class="org.eclipse.jetty.server.Server"/>
  <bean id="handler" class="org.eclipse.jetty.server.handler.ResourceHandler"/>
</beans>
