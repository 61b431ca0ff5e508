      <!-- For the other hosts, which show their certificate and log in. -->
      <transportConnector name="mesh" uri="ssl://${host.listen}:61619?needClientAuth=true"/>
