# Three nodes on one machine:
#
#   docker compose up
#   docker compose exec node-1 /kvctl set greeting hello
#
# docker/compose.yaml defines and explains them. .env gives this file the same project name,
# so both files use the same containers and volumes.

services:
  node-1:
    extends: {file: docker/compose.yaml, service: node-1}
  node-2:
    extends: {file: docker/compose.yaml, service: node-2}
  node-3:
    extends: {file: docker/compose.yaml, service: node-3}

volumes:
  token:
  node-1:
  node-2:
  node-3:
