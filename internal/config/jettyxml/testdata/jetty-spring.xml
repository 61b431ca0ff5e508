<beans xmlns="http://www.springframework.org/schema/beans">
  <bean class="org.apache.activemq.spring.jetty.JettyServerBean">
    <property name="jettyXmlDirectory" value="${activemq.conf}/jetty"/>
  </bean>
</beans>
