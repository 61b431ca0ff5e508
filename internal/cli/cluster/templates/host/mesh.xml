    <!-- Every host serves clients, and has a bridge to each other host. -->
    <networkConnectors>
      <networkConnector name="mesh" uri="static:(${host.peers})" duplex="true" routing="true"
          userName="bridge" password="${bridge.password}"/>
    </networkConnectors>

    <!--
      A message is on the disk of one host, and waits while that host is down. If the disk stalls,
      leaveOnDiskStall makes the host close its clients, which then move to the other hosts.
    -->
    <persistenceAdapter>
      <kahaDB directory="${activemq.data}/store"/>
    </persistenceAdapter>
