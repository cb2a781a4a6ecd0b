# One server for a team. Put this file beside the `.env` of your application, and a folder `jobs` with job files.
# Start it:    docker compose up --wait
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
      # At the first start, this becomes the time zone of schedules.
      TZ: ${TZ:-UTC}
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
      test: [CMD, bin/container-health.sh, /health/ready]
      interval: 10s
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
      # Without `restart`, `docker compose restart` would start this in the network of the server that is stopping.
      carillon: { condition: service_healthy, restart: true }
    healthcheck: { disable: true }

  # This service never runs. `up --wait` only waits for the exit code of carillon-apply if a service depends on it.
  # The server must not be that service, because it has to run the stored jobs even if a job file is broken.
  carillon-applied:
    <<: *image
    deploy: { replicas: 0 }
    depends_on:
      carillon-apply: { condition: service_completed_successfully }

volumes:
  carillon:
