apiVersion: v2
name: agena
description: A message broker that is compatible with Apache RocketMQ
type: application
version: 0.6.0
appVersion: 0.6.0
