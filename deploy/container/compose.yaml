# Three nodes on one machine, to try a cluster out. From the root of the project:
#
#   docker compose --file deploy/container/compose.yaml up --build --detach
#   docker compose --file deploy/container/compose.yaml exec node1 cat data/first-sign-in
#
# Then run `scaidrive login http://127.0.0.1:8000`; nodes 2 and 3 listen on 8010 and 8020. node1
# creates the cluster, `token` writes a join token (two uses, one hour) to a private volume, and
# node2 and node3 join with it. A node that already has data skips these steps. Backups go to
# /mnt/backup, a volume that all nodes share; see deploy/manual/admin/backup.md.
name: scaidrive

x-node: &node
  image: scaidrive:local
  # The output of `serve` may contain the initial password (also in data/first-sign-in).
  command: ["scaidrive-enter", "sh", "-c", "exec scaidrived serve >/dev/null"]
  restart: unless-stopped
  # Longer than http.stop_seconds, so that running requests can finish.
  stop_grace_period: 45s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 65536
  healthcheck:
    # Uses the private socket, which exists once the node is serving.
    test: ["CMD", "scaidrived", "status", "--json"]
    interval: 10s
    timeout: 5s
    start_period: 60s
    start_interval: 1s

x-environment: &environment
  # The same on all nodes: it is the issuer named in tokens.
  SCAIDRIVE_PUBLIC_URL: ${SCAIDRIVE_PUBLIC_URL:-http://127.0.0.1:8000}
  # Off by default when the node listens beyond loopback.
  SCAIDRIVE_IDENTITY_BUILT_IN: "true"
  SCAIDRIVE_CLUSTER_LISTEN: 0.0.0.0:8001
  ENTER_VIA: node1:8001 node2:8001 node3:8001

services:
  node1:
    <<: *node
    build:
      context: ../..
      dockerfile: deploy/container/Dockerfile
    environment:
      <<: *environment
      SCAIDRIVE_ADVERTISE: node1:8001
      SCAIDRIVE_ZONE: a
      ENTER_FOUND: "yes"
    ports: ["127.0.0.1:8000:8000", "127.0.0.1:8002:8002"]
    volumes: ["node1:/var/lib/scaidrive", "join:/join:ro", "backup:/mnt/backup"]

  node2:
    <<: *node
    environment:
      <<: *environment
      SCAIDRIVE_ADVERTISE: node2:8001
      SCAIDRIVE_ZONE: b
    ports: ["127.0.0.1:8010:8000", "127.0.0.1:8012:8002"]
    volumes: ["node2:/var/lib/scaidrive", "join:/join:ro", "backup:/mnt/backup"]

  node3:
    <<: *node
    environment:
      <<: *environment
      SCAIDRIVE_ADVERTISE: node3:8001
      SCAIDRIVE_ZONE: c
    ports: ["127.0.0.1:8020:8000", "127.0.0.1:8022:8002"]
    volumes: ["node3:/var/lib/scaidrive", "join:/join:ro", "backup:/mnt/backup"]

  # Only nodes without data wait for this service. Otherwise a stopped cluster could not restart,
  # because node1 becomes healthy only with a quorum.
  token:
    image: scaidrive:local
    command:
      - sh
      - -c
      - umask 077 && scaidrived join-token --uses 2 --ttl 1h > /join/new && mv /join/new /join/token
    restart: on-failure
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    depends_on:
      node1:
        condition: service_healthy
    volumes: ["node1:/var/lib/scaidrive", "join:/join"]

volumes:
  node1:
  node2:
  node3:
  join:
  backup:
