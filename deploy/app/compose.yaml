# Three containers of app.mjs, for Compose and for Swarm. docs/production/container-platforms.md has the commands.
services:
  web:
    image: ${IMAGE:-hearsay-app}
    environment:
      # Compose resolves the service's name to its containers. Swarm needs SEEDS=tasks.web.
      HEARSAY_SEEDS: ${SEEDS:-web}
      HEARSAY_BIND: "[::]:7946"
      HEARSAY_ENCRYPT_KEY: ${HEARSAY_ENCRYPT_KEY:?make a key with hearsay keygen}
      READY_ALONE: ${READY_ALONE:-true}
      # Below stop_grace_period.
      STOP_TIMEOUT_MS: "28000"
    # Only HTTP is published, at a free port of the host. The members reach port 7946 over the project's own network.
    ports: ["8080"]
    stop_grace_period: 30s
    deploy:
      replicas: 3
