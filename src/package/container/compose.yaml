# Three nodes with mutual TLS on one machine; see docs/containers.md.
name: dovetail

x-container: &container
  image: dovetail:local
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]  # for `dovetail backup`
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# A node takes its name from `hostname`.
x-node: &node
  <<: *container
  environment:
    DOVETAILD_CLUSTER: dovetail
    DOVETAILD_JOIN: n1:7101,n2:7101,n3:7101
    DOVETAILD_BOOTSTRAP_EXPECT: "3"
    DOVETAILD_AUTOPILOT: "true"
    DOVETAILD_IDENTITY: /identity/node.pem
    DOVETAIL_IDENTITY: /identity/node.pem  # for `docker compose exec`
  depends_on:
    ca: {condition: service_completed_successfully}
  healthcheck:
    test: [CMD, curl, -fsS, --noproxy, "*", "http://127.0.0.1:9464/caught-up"]
    interval: 5s
    timeout: 5s
    start_period: 5m
  mem_limit: 1g
  restart: unless-stopped
  stop_grace_period: 90s

services:
  # Creates the CA once, and issues a new certificate to each node at every run.
  ca:
    <<: *container
    user: "0:10001"  # root owns the files, and the nodes' group reads them
    network_mode: none
    entrypoint:
      - sh
      - -ec
      - |
        cd /ca
        [ -d dovetail-ca ] || dovetail ca init dovetail
        for volume in /identities/*; do
          node=$${volume##*/}
          dovetail ca issue node "$$node" --host "$$node"
          install -m 0440 "dovetail-ca/$$node.pem" "$$volume/new.pem"
          mv -f "$$volume/new.pem" "$$volume/node.pem"
        done
    volumes:
      - ca:/ca
      - n1-identity:/identities/n1
      - n2-identity:/identities/n2
      - n3-identity:/identities/n3
      - n4-identity:/identities/n4
  n1:
    <<: *node
    hostname: n1
    volumes: ["n1-data:/var/lib/dovetail", "n1-identity:/identity:ro"]
  n2:
    <<: *node
    hostname: n2
    volumes: ["n2-data:/var/lib/dovetail", "n2-identity:/identity:ro"]
  n3:
    <<: *node
    hostname: n3
    volumes: ["n3-data:/var/lib/dovetail", "n3-identity:/identity:ro"]
  n4:
    <<: *node
    profiles: [grow]
    hostname: n4
    volumes: ["n4-data:/var/lib/dovetail", "n4-identity:/identity:ro"]

volumes:
  ca:
  n1-data:
  n1-identity:
  n2-data:
  n2-identity:
  n3-data:
  n3-identity:
  n4-data:
  n4-identity:
