# Six nodes in two shards, on ports 8081 to 8086 of this machine:
#   docker compose up -d        (or docker-compose, from version 1.29)
# Each node has its own volume: "down" and "up" keep the data, "down --volumes"
# deletes it.
# To start with TLS and authentication:
#   docker compose build && docker compose run --rm --no-deps node1 certs /doors \
#     node1 node2 node3 node4 node5 node6 localhost 127.0.0.1
#   CERTS_DIR=/doors docker compose up -d
# From then on, the nodes refuse to start without CERTS_DIR.
# The ports are on the loopback. PUBLISH_ON=0.0.0.0 lets other machines connect; without
# credentials, OPEN_TO must also list their networks.
# Only the first service builds the image, because concurrent builds of the same
# image name conflict.
x-node: &node
  image: ${KV_IMAGE:-kv-img}
  pull_policy: never

x-store: &store
  VIEW: node1:8085,node2:8085,node3:8085,node4:8085,node5:8085,node6:8085
  SHARD_COUNT: "2"
  OPEN_TO: ${OPEN_TO:-}
  HOST_ALLOWLIST: ${HOST_ALLOWLIST:-}
  CERTS_DIR: ${CERTS_DIR:-}
  DOORS: ${DOORS:-} # removed; passed on so that a node rejects it, instead of starting without TLS
  SECURITY_DOWNGRADE: ${SECURITY_DOWNGRADE:-refuse}

services:
  node1:
    image: ${KV_IMAGE:-kv-img}
    build: .
    ports: ["${PUBLISH_ON:-127.0.0.1}:${NODE1_PORT:-8081}:8085"]
    environment: {<<: *store, SOCKET_ADDRESS: "node1:8085"}
    volumes: ["node1:/data", "doors:/doors"]
  node2:
    <<: *node
    ports: ["${PUBLISH_ON:-127.0.0.1}:${NODE2_PORT:-8082}:8085"]
    environment: {<<: *store, SOCKET_ADDRESS: "node2:8085"}
    volumes: ["node2:/data", "doors:/doors"]
  node3:
    <<: *node
    ports: ["${PUBLISH_ON:-127.0.0.1}:${NODE3_PORT:-8083}:8085"]
    environment: {<<: *store, SOCKET_ADDRESS: "node3:8085"}
    volumes: ["node3:/data", "doors:/doors"]
  node4:
    <<: *node
    ports: ["${PUBLISH_ON:-127.0.0.1}:${NODE4_PORT:-8084}:8085"]
    environment: {<<: *store, SOCKET_ADDRESS: "node4:8085"}
    volumes: ["node4:/data", "doors:/doors"]
  node5:
    <<: *node
    ports: ["${PUBLISH_ON:-127.0.0.1}:${NODE5_PORT:-8085}:8085"]
    environment: {<<: *store, SOCKET_ADDRESS: "node5:8085"}
    volumes: ["node5:/data", "doors:/doors"]
  node6:
    <<: *node
    ports: ["${PUBLISH_ON:-127.0.0.1}:${NODE6_PORT:-8086}:8085"]
    environment: {<<: *store, SOCKET_ADDRESS: "node6:8085"}
    volumes: ["node6:/data", "doors:/doors"]

volumes: {node1: , node2: , node3: , node4: , node5: , node6: , doors: }
