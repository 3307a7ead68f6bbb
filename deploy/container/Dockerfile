# syntax=docker/dockerfile:1
# A small server image, built from source. Run from the root of the repository:
#   docker build --file deploy/container/Dockerfile --tag scaidrive:local .

FROM node:22-bookworm-slim AS web
WORKDIR /source/api/web
COPY api/web/package.json api/web/package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY api/typescript /source/api/typescript
COPY api/web .
RUN npm run build

FROM rust:1.95-slim-bookworm AS build
WORKDIR /source
COPY . .
# The desktop installers that `cargo xtask dist` has built, if any. The web app offers them.
RUN mkdir -p target/dist /out/usr/local/share/scaidrive/installers \
    && find target/dist -type f -name 'scaidrive-desktop*' \
        -exec install -m 0644 -t /out/usr/local/share/scaidrive/installers {} +
COPY --from=web /source/api/web/dist /web
ENV SCAIDRIVE_WEB_DIST=/web
# Leave out debug information.
ENV CARGO_PROFILE_DIST_DEBUG=false CARGO_PROFILE_DIST_STRIP=symbols
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/source/target \
    cargo build --profile dist --locked --package node --bin scaidrived \
    && install -D -m 0755 target/dist/scaidrived /out/usr/local/bin/scaidrived \
    && install -D -m 0755 deploy/container/enter.sh /out/usr/local/bin/scaidrive-enter

FROM debian:bookworm-slim
# Public CA certificates, for external identity providers.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out /
RUN useradd --system --uid 10001 --user-group --no-create-home --shell /usr/sbin/nologin scaidrive \
    && install -d -o 10001 -g 10001 -m 0700 /var/lib/scaidrive /join /mnt/backup
USER 10001:10001
# A subdirectory of the volume, because the root of a file system may contain other entries.
# `serve` takes several directories, the other commands only the first. To accept other nodes from
# outside the container, set SCAIDRIVE_CLUSTER_LISTEN and SCAIDRIVE_ADVERTISE.
ENV SCAIDRIVE_DATA_DIRS=/var/lib/scaidrive/data \
    SCAIDRIVE_DATA_DIR=/var/lib/scaidrive/data \
    SCAIDRIVE_LISTEN=0.0.0.0:8000 \
    SCAIDRIVE_METRICS_LISTEN=0.0.0.0:8002
WORKDIR /var/lib/scaidrive
VOLUME /var/lib/scaidrive
EXPOSE 8000/tcp 8001/tcp 8001/udp 8002/tcp
CMD ["scaidrived", "serve"]
