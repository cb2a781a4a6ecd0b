# One server for a team. Put this file beside the `.env` of your application, and a folder `jobs` with job files.
# Start it:    docker compose up --detach
# First login: docker compose exec carillon carillon tokens create me --role admin
# docs/operate/installation.md explains how to build the image.
x-image: &image
  image: carillon
  # An image with this name in a public registry would be somebody else's.
  pull_policy: never

services:
  carillon:
    <<: *image
    # This is the name of the node, so it must stay the same when the container is replaced.
    hostname: carillon
    environment:
      CARILLON_INBOUND_ADDR: ":8090"
      CARILLON_INBOUND_URL: ${CARILLON_INBOUND_URL:-http://localhost:8090}
      CARILLON_PUBLIC_URL: ${CARILLON_PUBLIC_URL:-http://localhost:8080}
      CARILLON_DRAIN_TIMEOUT: 10m
    ports:
      # The web interface and the API.
      - "127.0.0.1:8080:8080"
      # Only pings, webhooks and outbound agents.
      - "8090:8090"
    volumes:
      - { type: volume, source: carillon, target: /data }
      # Jobs start in /jobs, so they get these variables with `env_file: .env`.
      - { type: bind, source: ./.env, target: /jobs/.env, read_only: true }
    healthcheck:
      # Unlike the check of the image, this waits until the server accepts changes.
      test: [CMD, node, -e, "fetch('http://127.0.0.1:8080/health/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 5s
      # After a crash, the server first checks all its data. The first success ends this period.
      start_period: 6h
    restart: unless-stopped
    # Longer than the drain timeout, so that the node ends its jobs itself.
    stop_grace_period: 11m
    # A core dump would hold the secrets of jobs.
    ulimits: { core: 0 }

  carillon-apply:
    <<: *image
    command: [apply, --yes, --file, /definitions]
    # With the network and the data of the server, the command finds its address and its token.
    network_mode: service:carillon
    volumes:
      - { type: volume, source: carillon, target: /data, read_only: true }
      - { type: bind, source: ./jobs, target: /definitions, read_only: true }
    depends_on:
      carillon: { condition: service_healthy }
    # `docker compose restart` may start this before the server is ready.
    restart: on-failure:8

volumes:
  carillon:
