<?xml version="1.0" encoding="UTF-8"?>
<!-- Qpid JMS, an AMQP 1.0 client. Its line 1.x has the javax.jms API, which the conformance tests in
     test/interop/joram need. scripts/deps.sh copies it into the cache. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>hopwire.tools</groupId>
  <artifactId>qpid</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.qpid</groupId>
      <artifactId>qpid-jms-client</artifactId>
      <version>1.13.0</version>
    </dependency>
  </dependencies>
</project>
