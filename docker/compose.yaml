# A three-node cluster on one machine:
#
#   docker compose -f docker/compose.yaml up     # -f is optional in the repository root
#
# Open the console at http://localhost:8080, or use any of these clients:
#
#   kvctl set greeting hello
#   redis-cli -p 7001 get greeting
#   docker compose -f docker/compose.yaml exec node-1 /kvctl get greeting
#
# A fourth container is on standby, outside the cluster. These commands add and remove it:
#
#   docker compose exec node-4 /kvnode join
#   docker compose exec node-1 /kvctl node decommission node-4
#
# Its volume records whether it is a member, so "down" and "up" keep the size of the cluster.
#
# Each node uses the same ports in its container and on the host, because Redis clients and
# the console discover the other nodes' ports from the cluster. Redis Cluster clients are
# redirected to ports 7101 to 7104. The host cannot resolve the node names and does not need
# to: any node accepts any request and forwards it if necessary.
#
# For a second cluster, set NODE_N_PORT, REDIS_N_PORT and REDIS_CLUSTER_N_PORT for all four nodes.
# These files also work with docker-compose 1.29, which knows only defaults of the form ${NAME:-VALUE}.
#
# Traffic between nodes uses TLS. The first node to start writes a random join token to a
# shared volume, and only nodes with that token can join. Client authentication is disabled
# (ANONYMOUS), because the ports are published on loopback only. compose.secure.yaml enables it.
#
# The image is built locally and is not published. To use an image from your own registry:
#
#   KVNODE_IMAGE=REGISTRY/kvnode:1 docker compose up --pull missing

x-node: &node
  # Without a registry host, the image name would resolve to Docker Hub.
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
  # A decommissioned node keeps running, because Docker would restart it in a loop if it exited.
  STANDBY: removed
  # Redis Cluster clients on the host are redirected to the first of these names.
  HOST_NAMES: 127.0.0.1,${HOST_NAMES:-}
  CLUSTER_NAME: ${CLUSTER_NAME:-clusterkit}
  PARTITION_COUNT: ${PARTITION_COUNT:-16}
  REPLICATION_FACTOR: ${REPLICATION_FACTOR:-}
  MIN_IN_SYNC: ${MIN_IN_SYNC:-}
  KVCTL_ENDPOINTS: &endpoints node-1:${NODE_1_PORT:-8080},node-2:${NODE_2_PORT:-8081},node-3:${NODE_3_PORT:-8082}

services:
  # node-1 bootstraps the cluster. If it loses its volume, it finds the existing cluster
  # through JOIN_ADDR and rejoins it.
  node-1:
    <<: *node
    # All services use this image. Compose fails if several services build the same image name.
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

  # node-4 waits for "kvnode join". It has no profile, because "docker compose down" would then
  # leave it running, and "docker compose up" would not start it again.
  node-4:
    <<: *node
    # An outdated image rejects this flag. It would ignore the variable, and join at once.
    command: [--standby=spare]
    environment:
      <<: *environment
      NODE_ID: node-4
      HTTP_ADDR: 0.0.0.0:${NODE_4_PORT:-8083}
      RESP_ADDR: 0.0.0.0:${REDIS_4_PORT:-7004}
      RESP_CLUSTER_ADDR: 0.0.0.0:${REDIS_CLUSTER_4_PORT:-7104}
      NODE_NAME: Server-4
      ADVERTISE_ADDR: node-4
      JOIN_ADDR: *endpoints
    ports:
      - 127.0.0.1:${REDIS_4_PORT:-7004}:${REDIS_4_PORT:-7004}
      - 127.0.0.1:${REDIS_CLUSTER_4_PORT:-7104}:${REDIS_CLUSTER_4_PORT:-7104}
      - 127.0.0.1:${NODE_4_PORT:-8083}:${NODE_4_PORT:-8083}
    volumes: ["node-4:/data", "token:/token"]

  # Runs kvctl on files in a host directory that you mount at /backups. The profile keeps
  # "docker compose up" from starting it. See docs/operate/backup.md#docker-compose.
  kvctl:
    <<: *node
    profiles: [tools]
    restart: "no"
    healthcheck: {disable: true}
    entrypoint: [/kvctl]
    working_dir: /backups
    environment:
      KVCTL_ENDPOINTS: *endpoints
      TMPDIR: /backups

  # Keeps a continuous backup in a host directory, which "docker compose down -v" does not delete.
  # BACKUP_UID must own that directory. See docs/operate/backup.md#docker-compose.
  backup:
    <<: *node
    profiles: [backup]
    healthcheck: {disable: true}
    user: ${BACKUP_UID:-65532}
    entrypoint: [/kvctl]
    command: backup --follow /backups/continuous ${BACKUP_OPTIONS:-}
    environment:
      KVCTL_ENDPOINTS: *endpoints
    volumes: ["${BACKUP_DIR:-~/kv-backups}:/backups"]

volumes:
  token:
  node-1:
  node-2:
  node-3:
  node-4:
