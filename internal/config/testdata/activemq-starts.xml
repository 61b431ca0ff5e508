<!-- ActiveMQ starts with each of these, so none is a problem. -->
<broker xmlns="http://activemq.apache.org/schema/core" destroyApplicationContextOnStop="true" start="false">
  <destinationPolicy><policyMap><policyEntries>
    <policyEntry topic="t" queue="q" cursorMemoryHighWaterMark="150" maxPageSize="0" strictOrderDispatch="1">
      <messageEvictionStrategy><oldestMessageEvictionStrategy expiryCheckEnabled="false"/></messageEvictionStrategy>
      <dispatchPolicy><bean xmlns="http://www.springframework.org/schema/beans" class="com.example.Mine"/></dispatchPolicy>
    </policyEntry>
  </policyEntries></policyMap></destinationPolicy>
  <systemUsage><systemUsage><memoryUsage><memoryUsage limit="1 mb" percentOfJvmHeap="50"/></memoryUsage></systemUsage></systemUsage>
  <plugins><simpleAuthenticationPlugin><users>
    <authenticationUser username="a" password="first"/>
    <authenticationUser username="a" password="last"/>
    <authenticationUser username="b"/>
  </users></simpleAuthenticationPlugin></plugins>
  <networkConnectors>
    <networkConnector name="a" uri="static:(failover:(tcp://a:1?keepAliveResponseRequired=true,https://a:2)?reconnectSupported=false&amp;reconnectDelayExponent=3)"/>
    <networkConnector name="b" uri="masterslave:(https://b:1,https://b:2)"/>
    <networkConnector name="c" uri="k8s://default?podLabelKey=app"/>
  </networkConnectors>
  <transportConnectors>
    <transportConnector name="managed"/>
    <transportConnector name="chat" uri="xmpp://127.0.0.1:1?anything=1"/>
    <transportConnector name="a" uri="tcp://127.0.0.1:2?wireformat.maxFrameSize=1000&amp;transport.maximumConnections=5&amp;keepAlive=true&amp;soTimeout=soon"/>
    <transportConnector name="b" uri="tcp://127.0.0.1:3?transport.reuseAddress=true&amp;transport.connectAttemptTimeout=1&amp;transport.ignoreRemoteWireFormat=true&amp;transport.initialDelayTime=1&amp;transport.readCheckTime=1"/>
    <transportConnector name="c" uri="tcp://127.0.0.1:4?needClientAuht=true"/>
  </transportConnectors>
</broker>
