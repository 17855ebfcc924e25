# The cluster from compose.yaml, with TLS and authentication required for clients:
#
#   docker compose -f docker/compose.secure.yaml up
#   docker compose -f docker/compose.secure.yaml exec node-1 /kvctl user create me --role admin
#   kvctl login
#   kvctl set greeting hello
#   loadtest run
#
# "user create" prints the token that "kvctl login" prompts for. Inside a node's container,
# kvctl authenticates with the join token, so it needs no user.
#
# curl and Redis clients need the CA certificate: save it with "kvctl authority > ca.pem".
# The node certificates are valid for localhost. Other containers can connect to node-1,
# node-2 and node-3, or to kvnode:8080, an alias for node-1. Set HOST_NAMES to add more names,
# for example for a proxy.

x-environment: &environment
  ANONYMOUS: "false"
  HOST_NAMES: 127.0.0.1,kvnode,host.docker.internal,${HOST_NAMES:-}

services:
  node-1:
    extends: {file: compose.yaml, service: node-1}
    environment: *environment
    networks: {default: {aliases: [kvnode]}}
  node-2:
    extends: {file: compose.yaml, service: node-2}
    environment: *environment
  node-3:
    extends: {file: compose.yaml, service: node-3}
    environment: *environment
  node-4:
    extends: {file: compose.yaml, service: node-4}
    environment: *environment
  kvctl:
    extends: {file: compose.yaml, service: kvctl}
    profiles: [tools]
    environment: &token
      # Your host user cannot read the token volume, so kvctl uses a copy of the join token.
      # See docs/operate/backup.md#docker-compose-with-tls.
      JOIN_TOKEN_FILE: /backups/join-token
  backup:
    extends: {file: compose.yaml, service: backup}
    profiles: [backup]
    command: backup --follow /backups/continuous --users ${BACKUP_OPTIONS:-}
    environment: *token

volumes:
  token:
  node-1:
  node-2:
  node-3:
  node-4:
