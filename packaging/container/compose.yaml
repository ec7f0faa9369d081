# Three nodes on one machine: docker compose up, or podman-compose up. The image: packaging/container/build rq.tar && docker load -i rq.tar
# Each has its own volume. Clients reach them on ports 4001, 4011 and 4021; they find each other by the names of the services.
x-node: &node
  image: ${RQ_IMAGE:-rq:0.8.0}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: [/tmp]
  restart: unless-stopped
  stop_grace_period: 30s
x-cluster: &cluster
  RQ_BOOTSTRAP_EXPECT: "3"
  RQ_JOIN: n1:4002,n2:4002,n3:4002

services:
  n1:
    <<: *node
    environment: {<<: *cluster, RQ_NODE_ID: n1, RQ_RAFT_ADV_ADDR: "n1:4002", RQ_HTTP_ADV_ADDR: "n1:4001"}
    volumes: [n1:/data]
    ports: ["4001:4001"]
  n2:
    <<: *node
    environment: {<<: *cluster, RQ_NODE_ID: n2, RQ_RAFT_ADV_ADDR: "n2:4002", RQ_HTTP_ADV_ADDR: "n2:4001"}
    volumes: [n2:/data]
    ports: ["4011:4001"]
  n3:
    <<: *node
    environment: {<<: *cluster, RQ_NODE_ID: n3, RQ_RAFT_ADV_ADDR: "n3:4002", RQ_HTTP_ADV_ADDR: "n3:4001"}
    volumes: [n3:/data]
    ports: ["4021:4001"]

volumes: {n1: {}, n2: {}, n3: {}}
