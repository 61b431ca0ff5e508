<Configure>
  <New id="sslConnector" class="org.eclipse.jetty.server.ServerConnector">
    <Set name="port"><Property name="jetty.ssl.port" default="8443"/></Set>
  </New>
  <New class="org.eclipse.jetty.util.ssl.SslContextFactory$Server">
    <Set name="keyStorePath">
      <Call name="resolvePath">
        <Arg><Property name="jetty.base"/></Arg>
        <Arg><Property name="jetty.sslContext.keyStorePath"/></Arg>
      </Call>
    </Set>
    <Set name="keyStorePassword"><Property name="jetty.sslContext.keyStorePassword"/></Set>
  </New>
</Configure>
