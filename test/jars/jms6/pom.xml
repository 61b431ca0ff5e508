<?xml version="1.0" encoding="UTF-8"?>
<!-- The Jakarta generation of the JMS client, which Debian does not have. scripts/deps.sh copies it
     and what it needs into the cache; tests start it from there. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>hopwire.tools</groupId>
  <artifactId>jms6</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.activemq</groupId>
      <artifactId>activemq-client</artifactId>
      <version>6.4.1</version>
    </dependency>
  </dependencies>
</project>
