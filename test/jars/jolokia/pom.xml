<?xml version="1.0" encoding="UTF-8"?>
<!-- Jolokia's agent, which tests attach to a real ActiveMQ to compare /api/jolokia with it, and
     Jolokia's Java client and JMX adapter. scripts/deps.sh copies them into the cache. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>hopwire.tools</groupId>
  <artifactId>jolokia</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.jolokia</groupId>
      <artifactId>jolokia-agent-jvm</artifactId>
      <version>2.6.5</version>
      <classifier>javaagent</classifier>
      <exclusions>
        <exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>org.jolokia</groupId>
      <artifactId>jolokia-client-java</artifactId>
      <version>2.6.5</version>
    </dependency>
    <dependency>
      <groupId>org.jolokia</groupId>
      <artifactId>jolokia-client-jmx-adapter</artifactId>
      <version>2.6.5</version>
    </dependency>
  </dependencies>
</project>
