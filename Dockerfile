# Compiles Carillon, and removes everything that isn't needed to run it. The list of development packages in
# package.json is removed too, because `npm install` wouldn't install packages from this list. Images that are based on
# this one can then add such packages.
FROM node:24-trixie-slim AS build
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
COPY tsconfig.json tsconfig.build.json ./
COPY bench bench
COPY docs docs
COPY src src
COPY actors actors
# Version and commit, as printed by `node src/packaging/build/version.mjs` in a clone. They can't be determined here,
# because the Git history isn't copied.
ARG CARILLON_BUILD
RUN node src/packaging/build/ensure.mjs \
 && npm prune --omit=dev --no-audit --no-fund \
 && npm pkg delete devDependencies \
 && mkdir data

FROM node:24-trixie-slim
ENV NODE_ENV=production
WORKDIR /carillon
COPY --from=build /build/package.json ./
COPY --from=build /build/node_modules node_modules
COPY --from=build /build/dist dist
COPY bin/container.sh bin/container-health.sh bin/carillon.cjs bin/give-up-vote.cjs bin/
COPY --from=build --chown=node:node /build/data /data
# Links the default data directory to the volume. An environment variable would override the user's configuration file.
RUN ln -s /data carillon.data \
 && ln -s /carillon/bin/carillon.cjs /usr/local/bin/carillon
# The working directory of jobs; see bin/container.sh. A container may run as any user.
RUN install -d -m 1777 /jobs
USER node
VOLUME /data
# Ports for the HTTP API, for gossip, and for connections between nodes.
EXPOSE 8080 8946/tcp 8946/udp 6868
# Makes the API reachable from outside the container. With Dkron's name for this variable, users can override the
# address with either CARILLON_HTTP_ADDR or DKRON_HTTP_ADDR.
ENV DKRON_HTTP_ADDR=:8080
# The start period ends with the first success. It is long because a server checks all its data after a crash.
HEALTHCHECK --interval=10s --timeout=3s --start-period=6h CMD ["/carillon/bin/container-health.sh"]
# `docker stop` kills the container after 10 seconds, even if the node still waits for jobs. Increase its --time, or set
# a shorter --drain-timeout.
# Without a command, it starts a single server.
ENTRYPOINT ["bin/container.sh"]
