# Runs BleepStore with a persistent data volume. See docs/start/install.md to build the image.
#   echo "BLEEPSTORE_SECRET_KEY=$(openssl rand -hex 20)" > .env
#   docker compose up -d
name: bleepstore
services:
  bleepstore:
    image: ${BLEEPSTORE_IMAGE:-bleepstore}
    restart: unless-stopped
    ports:
      - 9000:9000             # S3
      - 127.0.0.1:9001:9001   # console and admin API, loopback only
    environment:
      BLEEPSTORE__AUTH__ACCESS_KEY: ${BLEEPSTORE_ACCESS_KEY:-admin}
      BLEEPSTORE__AUTH__SECRET_KEY: ${BLEEPSTORE_SECRET_KEY:?set BLEEPSTORE_SECRET_KEY in .env}
    volumes:
      - data:/app/data
    healthcheck:
      test: [CMD, bleepstore, health]   # finds the server through /dev/shm, even if the configuration is broken
      interval: 15s
      timeout: 15s
      start_period: 30s
    stop_grace_period: 40s    # longer than the server's 30 s shutdown timeout
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: [no-new-privileges:true]
volumes:
  data:
