<?xml version="1.0" encoding="UTF-8"?>
<!-- Only says what to fetch for the tests beside it; java_clients.py builds and runs them. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>braidmq</groupId>
  <artifactId>java-clients</artifactId>
  <version>0</version>
  <dependencies>
    <!-- First, so that its version of SLF4J wins. -->
    <dependency><groupId>com.rabbitmq</groupId><artifactId>perf-test</artifactId><version>2.22.1</version></dependency>
    <dependency><groupId>com.rabbitmq</groupId><artifactId>amqp-client</artifactId><version>5.25.0</version></dependency>
    <dependency><groupId>org.springframework.amqp</groupId><artifactId>spring-rabbit</artifactId><version>3.2.5</version></dependency>
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-console-standalone</artifactId><version>1.11.4</version></dependency>
  </dependencies>
</project>
