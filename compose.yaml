# A three-node cluster on one machine, with a fourth node on standby:
#
#   docker compose up
#   docker compose exec node-1 /kvctl set greeting hello
#
# The services are defined and documented in docker/compose.yaml. .env gives both files the
# same project name, so they share containers and volumes.

services:
  node-1:
    extends: {file: docker/compose.yaml, service: node-1}
  node-2:
    extends: {file: docker/compose.yaml, service: node-2}
  node-3:
    extends: {file: docker/compose.yaml, service: node-3}
  node-4:
    extends: {file: docker/compose.yaml, service: node-4}
  kvctl:
    extends: {file: docker/compose.yaml, service: kvctl}
    profiles: [tools]
  backup:
    extends: {file: docker/compose.yaml, service: backup}
    profiles: [backup]

volumes:
  token:
  node-1:
  node-2:
  node-3:
  node-4:
