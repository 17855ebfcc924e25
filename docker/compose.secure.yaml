# The cluster of compose.yaml, but clients need TLS and the token of a user:
#
#   docker compose -f docker/compose.secure.yaml up
#   docker compose -f docker/compose.secure.yaml exec node-1 /kvctl user create me --role admin
#   kvctl login
#   kvctl set greeting hello
#   loadtest run
#
# The second command prints the token that the third one asks for. It works without
# credentials, because kvctl finds the join token of the nodes in the container.
#
# curl and Redis clients need the file that "kvctl authority > ca.pem" saves. They can then
# use localhost, and in other containers node-1 to node-3, or kvnode:8080 for the first node.
# Set HOST_NAMES to add names, such as that of a proxy.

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

volumes:
  token:
  node-1:
  node-2:
  node-3:
