<broker xmlns="http://activemq.apache.org/schema/core">
  <networkConnectors>
    <networkConnector name="a" uri="multicast://10.0.0.1?group=&amp;keepAliveInterval=0"/>
    <networkConnector name="b" uri="dns:mq"/>
    <networkConnector name="c" uri="dns://mq?discovered.soTimout=1"/>
  </networkConnectors>
  <transportConnectors>
    <transportConnector uri="tcp://0.0.0.0:1" updateClusterFilter="*A*" discoveryUri="multicast://[ff02::1]">
      <publishedAddressPolicy><publishedAddressPolicy portMapping="1=x"/></publishedAddressPolicy>
    </transportConnector>
  </transportConnectors>
</broker>
