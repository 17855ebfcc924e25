# Three nodes on one machine:
#
#   docker compose -f docker/compose.yaml up     # at the root, -f can be left out
#   kvctl set greeting hello
#
# or, on a machine that has only Docker:
#
#   docker compose -f docker/compose.yaml exec node-1 /kvctl get greeting
#
# or with redis-cli:
#
#   redis-cli -p 7001 get greeting
#
# or with a browser at http://localhost:8080.
#
# Redis clients and the page in the browser get the ports of the other nodes, so each node
# has the same ports in its container and on the host. Redis Cluster clients are sent to
# the ports 7101 to 7103.
#
# The nodes find each other by names that the host cannot resolve. Clients on
# the host do not need these names, because every node accepts every request and
# forwards it.
#
# The nodes use TLS among themselves. The first one that starts writes a random
# token to a volume that all three share, and they accept only nodes that know it.
# Clients need no credentials (ANONYMOUS), because the ports are published on
# loopback only. compose.secure.yaml is the same cluster with users.
#
# The image is built here, and no registry has it. To run one from your own registry:
#
#   KVNODE_IMAGE=REGISTRY/kvnode:1 docker compose up --pull missing

x-node: &node
  # A name without a host would belong to an account on Docker Hub.
  image: ${KVNODE_IMAGE:-localhost/kvnode}
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-environment: &environment
  RAFT_ADDR: 0.0.0.0:9001
  JOIN_TOKEN_FILE: /token/join-token
  ANONYMOUS: "true"
  # Redis Cluster clients on the host are sent to the first of these names.
  HOST_NAMES: 127.0.0.1,${HOST_NAMES:-}
  CLUSTER_NAME: ${CLUSTER_NAME:-clusterkit}
  PARTITION_COUNT: ${PARTITION_COUNT:-16}
  REPLICATION_FACTOR: ${REPLICATION_FACTOR:-}
  MIN_IN_SYNC: ${MIN_IN_SYNC:-}
  KVCTL_ENDPOINTS: node-1:${NODE_1_PORT:-8080},node-2:${NODE_2_PORT:-8081},node-3:${NODE_3_PORT:-8082}

services:
  # The first node creates the cluster. If its volume is lost, it joins the
  # other nodes instead, because they know the existing cluster.
  node-1:
    <<: *node
    # This builds the image for all nodes. Compose fails if several services build one name.
    build:
      context: ..
      dockerfile: docker/Dockerfile
      args: [GO_IMAGE]
    environment:
      <<: *environment
      NODE_ID: node-1
      HTTP_ADDR: 0.0.0.0:${NODE_1_PORT:-8080}
      RESP_ADDR: 0.0.0.0:${REDIS_1_PORT:-7001}
      RESP_CLUSTER_ADDR: 0.0.0.0:${REDIS_CLUSTER_1_PORT:-7101}
      NODE_NAME: Server-1
      ADVERTISE_ADDR: node-1
      BOOTSTRAP: "true"
      JOIN_ADDR: node-2:${NODE_2_PORT:-8081},node-3:${NODE_3_PORT:-8082}
    ports:
      - 127.0.0.1:${REDIS_1_PORT:-7001}:${REDIS_1_PORT:-7001}
      - 127.0.0.1:${REDIS_CLUSTER_1_PORT:-7101}:${REDIS_CLUSTER_1_PORT:-7101}
      - 127.0.0.1:${NODE_1_PORT:-8080}:${NODE_1_PORT:-8080}
    volumes: ["node-1:/data", "token:/token"]

  node-2:
    <<: *node
    environment:
      <<: *environment
      NODE_ID: node-2
      HTTP_ADDR: 0.0.0.0:${NODE_2_PORT:-8081}
      RESP_ADDR: 0.0.0.0:${REDIS_2_PORT:-7002}
      RESP_CLUSTER_ADDR: 0.0.0.0:${REDIS_CLUSTER_2_PORT:-7102}
      NODE_NAME: Server-2
      ADVERTISE_ADDR: node-2
      JOIN_ADDR: node-1:${NODE_1_PORT:-8080},node-3:${NODE_3_PORT:-8082}
    ports:
      - 127.0.0.1:${REDIS_2_PORT:-7002}:${REDIS_2_PORT:-7002}
      - 127.0.0.1:${REDIS_CLUSTER_2_PORT:-7102}:${REDIS_CLUSTER_2_PORT:-7102}
      - 127.0.0.1:${NODE_2_PORT:-8081}:${NODE_2_PORT:-8081}
    volumes: ["node-2:/data", "token:/token"]

  node-3:
    <<: *node
    environment:
      <<: *environment
      NODE_ID: node-3
      HTTP_ADDR: 0.0.0.0:${NODE_3_PORT:-8082}
      RESP_ADDR: 0.0.0.0:${REDIS_3_PORT:-7003}
      RESP_CLUSTER_ADDR: 0.0.0.0:${REDIS_CLUSTER_3_PORT:-7103}
      NODE_NAME: Server-3
      ADVERTISE_ADDR: node-3
      JOIN_ADDR: node-1:${NODE_1_PORT:-8080},node-2:${NODE_2_PORT:-8081}
    ports:
      - 127.0.0.1:${REDIS_3_PORT:-7003}:${REDIS_3_PORT:-7003}
      - 127.0.0.1:${REDIS_CLUSTER_3_PORT:-7103}:${REDIS_CLUSTER_3_PORT:-7103}
      - 127.0.0.1:${NODE_3_PORT:-8082}:${NODE_3_PORT:-8082}
    volumes: ["node-3:/data", "token:/token"]

volumes:
  token:
  node-1:
  node-2:
  node-3:
