# syntax=docker/dockerfile:1
# The server in a small image, built from source: from the root of the project,
#   docker build --file deploy/container/Dockerfile --tag scaidrive:local .

FROM rust:1.95-slim-bookworm AS build
WORKDIR /source
COPY . .
# Lines of the source are for whoever debugs a build of their own.
ENV CARGO_PROFILE_DIST_DEBUG=false CARGO_PROFILE_DIST_STRIP=symbols
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/source/target \
    cargo build --profile dist --locked --package node --bin scaidrived \
    && install -D -m 0755 target/dist/scaidrived /out/usr/local/bin/scaidrived \
    && install -D -m 0755 deploy/container/enter.sh /out/usr/local/bin/scaidrive-enter

FROM debian:bookworm-slim
# Root certificates, for connections to identity providers.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out /
RUN useradd --system --uid 10001 --user-group --no-create-home --shell /usr/sbin/nologin scaidrive \
    && install -d -o 10001 -g 10001 -m 0700 /var/lib/scaidrive /join /mnt/backup
USER 10001:10001
# A folder in the volume, since the root of a file system may hold other things than a node's data.
# `serve` takes several folders, the other commands the first of them. Other nodes are listened for
# beyond the container where SCAIDRIVE_CLUSTER_LISTEN and SCAIDRIVE_ADVERTISE say so.
ENV SCAIDRIVE_DATA_DIRS=/var/lib/scaidrive/data \
    SCAIDRIVE_DATA_DIR=/var/lib/scaidrive/data \
    SCAIDRIVE_LISTEN=0.0.0.0:8000 \
    SCAIDRIVE_METRICS_LISTEN=0.0.0.0:8002
WORKDIR /var/lib/scaidrive
VOLUME /var/lib/scaidrive
EXPOSE 8000/tcp 8001/tcp 8001/udp 8002/tcp
CMD ["scaidrived", "serve"]
