# Three servers and two agents on one machine. In the root of a clone:
# `docker compose -f src/packaging/docker-compose.yml up --build`.
# The API and the web interface of the first server are at http://localhost:8080. They ask for a token:
# `docker compose -f src/packaging/docker-compose.yml exec server1 carillon tokens create me --role admin`.
x-node: &node
  # Not a relative path, because Compose would resolve it differently for the link to this file in docs.
  build: ${PWD}
  environment:
    # Make your own with `carillon keys generate`: whoever has it can run commands on every node.
    CARILLON_ENCRYPT: ${CARILLON_ENCRYPT:?set it to a key from `carillon keys generate`}
    CARILLON_RETRY_JOIN: server1,server2,server3
    CARILLON_RETRY_INTERVAL: 1s
  restart: unless-stopped
  # A core dump would hold the secrets of jobs.
  ulimits: { core: 0 }

services:
  server1:
    <<: *node
    command: agent --server --bootstrap-expect=3 --node-name=server1
    ports: ["127.0.0.1:8080:8080"]
    volumes: [server1:/data]
  server2:
    <<: *node
    command: agent --server --bootstrap-expect=3 --node-name=server2
    volumes: [server2:/data]
  server3:
    <<: *node
    command: agent --server --bootstrap-expect=3 --node-name=server3
    volumes: [server3:/data]
  agent1:
    <<: *node
    command: agent --node-name=agent1 --tag=kind=worker
    volumes: [agent1:/data]
  agent2:
    <<: *node
    command: agent --node-name=agent2 --tag=kind=worker
    volumes: [agent2:/data]

volumes:
  server1:
  server2:
  server3:
  agent1:
  agent2:
