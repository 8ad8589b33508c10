# Three nodes, each with etcd, a name server with a controller, and a broker. One node may fail.
#
#   docker compose -f deploy/compose.yaml up --build --detach
#
# Clients in this network use namesrv-1:9876;namesrv-2:9876;namesrv-3:9876. Clients on the host use
# 127.0.0.1:9876;127.0.0.1:9886;127.0.0.1:9896, or the IP address in AGENA_HOST. That variable also
# needs AGENA_ACCESS_CONTROL: off, or enforce with the two variables for users below.
# See docs/deployment.md.
name: agena

x-agena: &agena
  build: { context: .., dockerfile: deploy/Dockerfile }
  restart: unless-stopped

x-etcd: &etcd
  build: { context: .., dockerfile: deploy/Dockerfile, target: etcd }
  restart: unless-stopped
  environment:
    ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_AUTO_COMPACTION_RETENTION: 1h

x-access: &access
  AGENA_ACCESS_CONTROL: ${AGENA_ACCESS_CONTROL:-${AGENA_HOST:+unset beside AGENA_HOST}}
  AGENA_INNER_CLIENT_AUTHENTICATION_CREDENTIALS: ${AGENA_INNER_CLIENT_AUTHENTICATION_CREDENTIALS:-}

x-namesrv: &namesrv
  <<: *agena
  environment: *access
  # Unlike accessControl=off, aclEnable=false yields to the variable.
  command: >-
    namesrv --host 0.0.0.0 --listener external:9877 --set aclEnable=false
    --controller http://etcd-1:2379,http://etcd-2:2379,http://etcd-3:2379
  # One DNS name for all three.
  networks: { default: { aliases: [namesrv] } }
  depends_on: [etcd-1, etcd-2, etcd-3]

x-broker: &broker
  <<: *agena
  environment:
    <<: *access
    AGENA_INIT_AUTHENTICATION_USER: ${AGENA_INIT_AUTHENTICATION_USER:-}
  depends_on: [namesrv-1, namesrv-2, namesrv-3]
  stop_grace_period: 1m

x-broker-conf: &broker-conf ./compose-broker.conf:/etc/agena/broker.conf:ro

services:
  etcd-1:
    <<: *etcd
    command: >-
      --name etcd-1
      --initial-advertise-peer-urls http://etcd-1:2380
      --advertise-client-urls http://etcd-1:2379
    volumes: ["etcd-1:/var/lib/etcd"]
  namesrv-1:
    <<: *namesrv
    ports: ["${AGENA_HOST:-127.0.0.1}:9876:9877"]
  broker-1:
    <<: *broker
    command: >-
      broker -c /etc/agena/broker.conf
      --set brokerIP1=broker-1
      --set advertisedAddresses=external=${AGENA_HOST:-127.0.0.1}:10911
      --set grpcAdvertisedAddresses=${AGENA_HOST:-127.0.0.1}=${AGENA_HOST:-127.0.0.1}:8081
    ports: ["${AGENA_HOST:-127.0.0.1}:10911:10911", "${AGENA_HOST:-127.0.0.1}:8081:8081"]
    volumes: ["broker-1:/var/lib/agena", *broker-conf]

  etcd-2:
    <<: *etcd
    command: >-
      --name etcd-2
      --initial-advertise-peer-urls http://etcd-2:2380
      --advertise-client-urls http://etcd-2:2379
    volumes: ["etcd-2:/var/lib/etcd"]
  namesrv-2:
    <<: *namesrv
    ports: ["${AGENA_HOST:-127.0.0.1}:9886:9877"]
  broker-2:
    <<: *broker
    command: >-
      broker -c /etc/agena/broker.conf
      --set brokerIP1=broker-2
      --set advertisedAddresses=external=${AGENA_HOST:-127.0.0.1}:10921
      --set grpcAdvertisedAddresses=${AGENA_HOST:-127.0.0.1}=${AGENA_HOST:-127.0.0.1}:8091
    ports: ["${AGENA_HOST:-127.0.0.1}:10921:10911", "${AGENA_HOST:-127.0.0.1}:8091:8081"]
    volumes: ["broker-2:/var/lib/agena", *broker-conf]

  etcd-3:
    <<: *etcd
    command: >-
      --name etcd-3
      --initial-advertise-peer-urls http://etcd-3:2380
      --advertise-client-urls http://etcd-3:2379
    volumes: ["etcd-3:/var/lib/etcd"]
  namesrv-3:
    <<: *namesrv
    ports: ["${AGENA_HOST:-127.0.0.1}:9896:9877"]
  broker-3:
    <<: *broker
    command: >-
      broker -c /etc/agena/broker.conf
      --set brokerIP1=broker-3
      --set advertisedAddresses=external=${AGENA_HOST:-127.0.0.1}:10931
      --set grpcAdvertisedAddresses=${AGENA_HOST:-127.0.0.1}=${AGENA_HOST:-127.0.0.1}:8101
    ports: ["${AGENA_HOST:-127.0.0.1}:10931:10911", "${AGENA_HOST:-127.0.0.1}:8101:8081"]
    volumes: ["broker-3:/var/lib/agena", *broker-conf]

  console:
    <<: *agena
    command: console -n namesrv:9876 --host 0.0.0.0 --port 8082 --read-only --access-control off
    ports: ["${AGENA_HOST:-127.0.0.1}:8082:8082"]
    depends_on: [namesrv-1, namesrv-2, namesrv-3]
    # The image's check is for brokers and name servers.
    healthcheck: { disable: true }

volumes:
  etcd-1:
  etcd-2:
  etcd-3:
  broker-1:
  broker-2:
  broker-3:
