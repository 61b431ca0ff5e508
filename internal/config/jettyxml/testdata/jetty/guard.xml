<Configure>
  <New class="org.eclipse.jetty.security.jaas.JAASLoginService">
    <Set name="name">Console</Set>
    <Set name="loginModuleName">activemq</Set>
  </New>
  <New class="org.eclipse.jetty.server.handler.InetAccessHandler">
    <Call name="include"><Arg><Array><Item>127.0.0.1</Item><Item>::1</Item></Array></Arg></Call>
  </New>
  <New class="org.eclipse.jetty.security.SecurityHandler$PathMapped">
    <Call name="put">
      <Arg>/admin/*</Arg>
      <Arg><Call name="from"><Arg><Array><Item>admins</Item></Array></Arg></Call></Arg>
    </Call>
    <Call name="put">
      <Arg>/*</Arg>
      <Arg><Call name="from"><Arg><Array><Item>users</Item></Array></Arg></Call></Arg>
    </Call>
  </New>
</Configure>
