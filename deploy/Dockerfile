# An image with a name server and a broker. In the folder of a clone:
#
#   docker build -t agena -f deploy/Dockerfile .
#
# docs/deployment.md shows how to run it.

FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY . .
# `npm install` of the package would ignore the lock file, and take the newest dependencies.
RUN npm ci --ignore-scripts --no-audit --no-fund \
  && npm pack \
  && mkdir -p /agena/bin /agena/lib/node_modules/agena \
  && cd /agena/lib/node_modules/agena \
  && tar -xzf /src/agena-*.tgz --strip-components 1 \
  && cp /src/package-lock.json . \
  && npm ci --omit dev --omit peer --ignore-scripts --no-audit --no-fund \
  && chmod +x dist/net/cli/main.js \
  && chmod -R a+rX . \
  && ln -s ../lib/node_modules/agena/dist/net/cli/main.js /agena/bin/agena

# For compose.yaml, whose controllers keep their state in etcd.
FROM debian:bookworm-slim AS etcd
RUN apt-get update \
  && apt-get install -y --no-install-recommends etcd-server \
  && usermod --non-unique --uid 100 etcd \
  && chmod 1777 /var/lib/etcd \
  && rm -rf /var/lib/apt/lists/*
USER 100
WORKDIR /var/lib/etcd
VOLUME /var/lib/etcd
ENTRYPOINT ["etcd"]

# Of Node, only the program is needed, with the libraries that it uses.
FROM debian:bookworm-slim
RUN apt-get update \
  && apt-get install -y --no-install-recommends libatomic1 libstdc++6 \
  && rm -rf /var/lib/apt/lists/*
COPY --from=build /usr/local/bin/node /usr/local/bin/node
COPY --from=build /agena /usr/local
# Any other user works too: a new volume gets this mode, and HOME needs no entry in /etc/passwd.
RUN useradd --uid 10911 --user-group --home-dir /var/lib/agena --create-home agena \
  && chmod 1777 /var/lib/agena
ENV HOME=/var/lib/agena
# Tells the health check the ports. This folder is writable also with a read-only root.
ENV AGENA_ADDRESS_FILE=/dev/shm/agena-addresses
# Kubernetes can verify runAsNonRoot only for a number.
USER 10911
# The store is the folder agena-data here.
WORKDIR /var/lib/agena
VOLUME /var/lib/agena
EXPOSE 9876 10911 8081
ENTRYPOINT ["agena"]
# Each client gets the broker's address by which it reached the name server, unless
# AGENA_BROKER_IP1 is set. The server starts only with AGENA_ACCESS_CONTROL (enforce or off) or mutual TLS.
CMD ["standalone", "--host", "0.0.0.0", "--auto-address"]
HEALTHCHECK --start-period=60s --timeout=10s CMD ["agena", "health", "--local", "--liveness"]
