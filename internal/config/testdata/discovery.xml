<broker xmlns="http://activemq.apache.org/schema/core">
  <networkConnectors>
    <networkConnector name="lan" uri="multicast://239.1.1.1:7?group=g&amp;discovered.soTimeout=9"/>
    <networkConnector name="pods" uri="dns://mq.shop.svc?refreshInterval=1000"/>
    <networkConnector name="srv" uri="dns://_openwire._tcp.mq.shop.svc"/>
    <networkConnector name="pair" uri="masterslave:(tcp://a:1,tcp://b:1)?maxReconnectDelay=2000"/>
    <networkConnector name="down"
      uri="static:(failover:(tcp://a:1?soTimeout=1,tcp://b:1)?nested.keepAlive=true)?discovered.soTimeout=2"/>
  </networkConnectors>
  <transportConnectors>
    <transportConnector uri="tcp://0.0.0.0:1" updateClusterClients="true" updateClusterFilter="a.*, b"
      discoveryUri="multicast://default?timeToLive=3&amp;loopBackMode=true&amp;interface=10.0.0.1">
      <publishedAddressPolicy>
        <publishedAddressPolicy publishedHostStrategy="fqdn" clusterClientUriQuery="a=b">
          <hostMapping><map><entry key="in" value="out"/></map></hostMapping>
          <property name="portMapping" xmlns="http://www.springframework.org/schema/beans">
            <map><entry key="1" value="2"/><entry key="3" value="4"/></map>
          </property>
        </publishedAddressPolicy>
      </publishedAddressPolicy>
    </transportConnector>
    <transportConnector uri="tcp://0.0.0.0:2" rebalanceClusterClients="true" discoveryUri="zeroconf://g"/>
  </transportConnectors>
</broker>
