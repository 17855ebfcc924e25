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

services:
  node-1:
    extends: {file: compose.yaml, service: node-1}
    environment: {ANONYMOUS: "false"}
  node-2:
    extends: {file: compose.yaml, service: node-2}
    environment: {ANONYMOUS: "false"}
  node-3:
    extends: {file: compose.yaml, service: node-3}
    environment: {ANONYMOUS: "false"}

volumes:
  token:
  node-1:
  node-2:
  node-3:
