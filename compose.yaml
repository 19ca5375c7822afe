# Sarvex on one machine. It needs a .env file: see docs/operators/deployment.md#docker-compose.
name: sarvex

x-environment: &environment
  SECRET_KEY: ${SECRET_KEY:?set it in .env}
  SARVEX_ENCRYPTION_KEYS: ${SARVEX_ENCRYPTION_KEYS:?set it in .env}
  SARVEX_METRICS_TOKEN: ${SARVEX_METRICS_TOKEN:?set it in .env}
  ALLOWED_HOSTS: ${ALLOWED_HOSTS:?set it in .env}
  SARVEX_URL: ${SARVEX_URL:?set it in .env}
  DATABASE_URL: postgresql://sarvex_app:${POSTGRES_APP_PASSWORD:?set it in .env}@postgres:5432/sarvex
  REDIS_URL: redis://redis:6379/0
  PORT: "8000"
  SARVEX_HOME: /var/lib/sarvex
  SARVEX_REVOCATION_DIR: /var/lib/sarvex/revocations
  # .env has these too. With either, a process could alter the audit log.
  POSTGRES_PASSWORD: ""
  POSTGRES_OWNER_PASSWORD: ""

# Docker's default logs grow without a limit. The volume `revocations` is never rotated.
x-logging: &logging
  driver: json-file
  options: {max-size: 20m, max-file: "5"}

x-sarvex: &sarvex
  build: .
  env_file: .env
  environment: *environment
  volumes: ["revocations:/var/lib/sarvex/revocations"]
  logging: *logging
  init: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  # Longer than a provider call (20 s) and the web server's shutdown (40 s).
  stop_grace_period: 60s
  depends_on:
    migrate: {condition: service_completed_successfully}
    redis: {condition: service_healthy}

x-background: &background
  <<: *sarvex
  healthcheck: {disable: true}

services:
  web:
    <<: *sarvex
    command: web --host 0.0.0.0
    # For a reverse proxy on this machine.
    ports: ["127.0.0.1:${PORT:-8000}:8000"]

  background:
    <<: *background
    command: background

  migrate:
    <<: *background
    command: migrate --no-input --grant-to sarvex_app
    environment:
      <<: *environment
      DATABASE_URL: postgresql://sarvex_owner:${POSTGRES_OWNER_PASSWORD:?set it in .env}@postgres:5432/sarvex
    restart: "no"
    depends_on:
      postgres: {condition: service_healthy}

  postgres:
    image: postgres:18
    # The log settings keep buyers' data out of the log.
    command: >-
      postgres -c max_connections=200 -c log_error_verbosity=terse
      -c log_min_error_statement=panic -c log_parameter_max_length=0
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it in .env}
      POSTGRES_OWNER_PASSWORD: ${POSTGRES_OWNER_PASSWORD:?set it in .env}
      POSTGRES_APP_PASSWORD: ${POSTGRES_APP_PASSWORD:?set it in .env}
      # The built-in locale sorts the same in every image, so an update cannot corrupt indexes.
      POSTGRES_INITDB_ARGS: --encoding=UTF8 --locale=C --locale-provider=builtin --builtin-locale=C.UTF-8
    configs:
      - {source: roles, target: /docker-entrypoint-initdb.d/roles.sql}
    volumes: ["postgres:/var/lib/postgresql"]
    logging: *logging
    shm_size: 256mb
    restart: unless-stopped
    stop_grace_period: 60s
    healthcheck:
      # Over TCP, which the image opens only after it has created the roles.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=postgres]
      interval: 5s
      start_period: 120s

  redis:
    image: redis:8
    command: redis-server --appendonly yes --maxmemory-policy noeviction
    volumes: ["redis:/data"]
    logging: *logging
    restart: unless-stopped
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 5s

configs:
  # Runs once, when the postgres volume is empty.
  roles:
    content: |
      \getenv owner_password POSTGRES_OWNER_PASSWORD
      \getenv app_password POSTGRES_APP_PASSWORD
      CREATE ROLE sarvex_owner LOGIN PASSWORD :'owner_password';
      CREATE ROLE sarvex_app LOGIN PASSWORD :'app_password';
      CREATE DATABASE sarvex OWNER sarvex_owner;

volumes:
  postgres:
  redis:
  revocations:
