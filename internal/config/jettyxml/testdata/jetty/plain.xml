<!DOCTYPE Configure PUBLIC "-//Jetty//Configure//EN" "configure.dtd">
<Configure>
  <New class="org.eclipse.jetty.server.ServerConnector">
    <Set name="host" property="jetty.http.host"/>
    <Set name="port"><Property name="jetty.http.port" default="8080"/></Set>
  </New>
</Configure>
