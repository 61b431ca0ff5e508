<beans xmlns="http://www.springframework.org/schema/beans">
  <bean id="users" class="org.eclipse.jetty.security.HashLoginService">
    <property name="config" value="${activemq.conf}/jetty-realm.properties"/>
  </bean>
  <bean id="look" class="org.eclipse.jetty.util.security.Constraint">
    <property name="roles" value="user,admin"/>
    <property name="authenticate" value="true"/>
  </bean>
  <bean id="act" parent="look"><property name="roles" value="admin"/></bean>
  <bean id="guard" class="org.eclipse.jetty.security.ConstraintSecurityHandler">
    <property name="loginService" ref="users"/>
    <property name="constraintMappings">
      <list>
        <bean class="org.eclipse.jetty.security.ConstraintMapping">
          <property name="constraint" ref="look"/><property name="pathSpec" value="/,*.jsp"/>
        </bean>
        <bean class="org.eclipse.jetty.security.ConstraintMapping">
          <property name="constraint" ref="act"/><property name="pathSpec" value="*.action"/>
        </bean>
      </list>
    </property>
  </bean>
  <bean class="org.apache.activemq.web.WebConsolePort">
    <property name="host" value="127.0.0.1"/><property name="port" value="8161"/>
  </bean>
  <bean id="Server" class="org.eclipse.jetty.server.Server"/>
  <bean class="org.springframework.beans.factory.config.MethodInvokingFactoryBean">
    <property name="targetObject" ref="Server"/>
    <property name="targetMethod" value="setConnectors"/>
    <property name="arguments">
      <list>
        <bean class="org.eclipse.jetty.server.ServerConnector">
          <constructor-arg ref="Server"/>
          <property name="host" value="#{systemProperties['jetty.host']}"/>
          <property name="port" value="#{systemProperties['jetty.port']}"/>
        </bean>
        <!--connector-->
      </list>
    </property>
  </bean>
  <!--bean-->
</beans>
