# One database node. `make failover` runs this file with its placeholders filled in.
scope: sarvex
name: ${name}

etcd3:
  hosts: ${etcd_hosts}

restapi:
  listen: ${host}:${api_port}
  connect_address: ${host}:${api_port}
  authentication: {username: patroni, password: "${api_password}"}

bootstrap:
  dcs:
    # A failover starts when the leader's lease has not been renewed for `ttl` seconds.
    ttl: 20
    loop_wait: 2
    retry_timeout: 8
    # Promote only a standby that has every confirmed commit.
    synchronous_mode: true
    # Without a standby, stop confirming commits rather than risk losing them.
    synchronous_mode_strict: true
    # Fail over when PostgreSQL crashes. A restart would expose commits that no standby has.
    primary_start_timeout: 0
    postgresql:
      use_pg_rewind: true
      parameters:
        synchronous_commit: "on"
        wal_log_hints: "on"
        wal_keep_size: 1GB
        # Replace a synchronous standby that has stopped responding. Commits wait until then.
        wal_sender_timeout: 10s
        # Keep buyer data out of the server log.
        log_error_verbosity: terse
        log_min_error_statement: panic
        log_parameter_max_length: 0
  initdb:
    - encoding: UTF8
    - locale: C.UTF-8

postgresql:
  listen: ${host}:${port}
  connect_address: ${host}:${port}
  bin_dir: "${bin_dir}"
  data_dir: "${folder}/data"
  pgpass: "${folder}/pgpass"
  authentication:
    superuser: {username: postgres, password: "${superuser_password}"}
    replication: {username: replicator, password: "${replication_password}"}
  basebackup:
    checkpoint: fast
  parameters:
    unix_socket_directories: ""
  pg_hba:
    - host all all ${network} scram-sha-256
    - host replication replicator ${network} scram-sha-256

# A stale primary cannot confirm a commit, because its standby has left it.
watchdog:
  mode: "off"
