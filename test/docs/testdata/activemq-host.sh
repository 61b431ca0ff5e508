#!/bin/sh -e
# Gives this machine the hand-written files of an ActiveMQ broker in a mesh. $1 is the layout, tarball
# or debian, $2 is Java, $3 is ActiveMQ's installation, and the rest are the brokers that it dials.
layout=$1 java=$2 home=$3
shift 3
umask 022
id activemq >/dev/null 2>&1 || useradd --system --user-group activemq
if [ "$layout" = debian ]; then
  base=/var/lib/activemq/main conf=/etc/activemq/instances-enabled/main owner=root
  rm -rf /etc/activemq
  mkdir -p $base /var/lib/activemq/data /etc/activemq/instances-enabled /etc/activemq/instances-available/main
  chown -R activemq: /var/lib/activemq
  ln -s ../instances-available/main $conf
  options=$conf/options
  echo "ACTIVEMQ_BASE=$base" >$options
else
  base=/opt/activemq conf=/opt/activemq/conf owner=activemq
  mkdir -p $base/bin $base/data $conf
  options=$base/bin/env
fi
cd $conf
# Only ActiveMQ's env file defines the placeholder site.port.
echo 'ACTIVEMQ_OPTS="-Xmx256m -Dsite.port=61616 -Djava.security.auth.login.config=$ACTIVEMQ_CONF/login.config"' >>$options

printf '%s\n' app=app-secret bridge=bridge-secret >users.properties
printf '%s\n' users=app,bridge >groups.properties
echo bridge.password=bridge-secret >credentials.properties
cat >login.config <<'END'
activemq {
  org.apache.activemq.jaas.PropertiesLoginModule required
    org.apache.activemq.jaas.properties.user="users.properties"
    org.apache.activemq.jaas.properties.group="groups.properties";
};
END
connectors=$(for peer; do
  echo "<networkConnector name=\"to-$peer\" uri=\"static:(tcp://$peer:61616)?maxReconnectDelay=1000\""
  echo '  userName="bridge" password="${bridge.password}"/>'
done)
cat >activemq.xml <<END
<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://www.springframework.org/schema/beans http://www.springframework.org/schema/beans/spring-beans.xsd
  http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer">
    <property name="locations"><value>file:\${activemq.conf}/credentials.properties</value></property>
  </bean>
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="broker-$(hostname)" useJmx="false"
      dataDirectory="\${activemq.base}/data">
    <destinationPolicy><policyMap><policyEntries>
      <policyEntry queue=">" enableAudit="false" persistJMSRedelivered="true">
        <networkBridgeFilterFactory>
          <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true"/>
        </networkBridgeFilterFactory>
      </policyEntry>
    </policyEntries></policyMap></destinationPolicy>
    <networkConnectors>
$connectors
    </networkConnectors>
    <persistenceAdapter><kahaDB directory="\${activemq.base}/data/kahadb"/></persistenceAdapter>
    <plugins><jaasAuthenticationPlugin configuration="activemq"/></plugins>
    <systemUsage><systemUsage>
      <memoryUsage><memoryUsage limit="64 mb"/></memoryUsage>
    </systemUsage></systemUsage>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://0.0.0.0:\${site.port}"/>
    </transportConnectors>
  </broker>
</beans>
END
chown -R $owner:activemq $conf/
chmod 640 $conf/*
[ "$layout" = debian ] || chown -R activemq: $base

# Nobody may copy or replace these.
ln -s /etc/shadow linked.properties
echo root-secret >root-only.txt
chmod 600 root-only.txt

cat >/usr/local/bin/run-activemq <<END
#!/bin/sh
exec $java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dsite.port=61616 \\
  -Djava.security.auth.login.config=$conf/login.config -Dactivemq.home=$home -Dactivemq.base=$base \\
  -Dactivemq.conf=$conf -cp '$home/lib/*:$home/lib/optional/*:$home/bin/activemq.jar' \\
  org.apache.activemq.console.Main start xbean:file:$conf/activemq.xml
END
chmod 755 /usr/local/bin/run-activemq
