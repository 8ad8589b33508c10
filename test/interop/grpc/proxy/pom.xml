<?xml version="1.0" encoding="UTF-8"?>
<!-- Class path of Apache's proxy. Maven only downloads it and builds nothing. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>agena</groupId>
  <artifactId>grpc-proxy</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.rocketmq</groupId>
      <artifactId>rocketmq-proxy</artifactId>
      <version>5.5.0</version>
    </dependency>
  </dependencies>
</project>
