# Prometheus alerting rules for a scrape job named "dovetail". The thresholds
# match `dovetail cluster health`; adjust them to your workload.
groups:
- name: dovetail
  rules:
  - alert: DovetailNodeDown
    expr: up{job="dovetail"} == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} does not respond to scrapes"
      description: Run `dovetail cluster health`.
  - alert: DovetailPeerUnreachable
    expr: min by (job, peer) (dovetail_peer_reachable) == 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "Some nodes cannot reach node {{ $labels.peer }}"
      description: Run `dovetail cluster health`.
  - alert: DovetailUnderReplicated
    expr: max by (job) (dovetail_partitions_under_replicated) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} partitions have too few complete copies"
      description: Run `dovetail cluster health`.
  - alert: DovetailMostReplicasMissing
    expr: |
      min by (job) (dovetail_complete_replicas_min / dovetail_replicas_wanted)
      < 0.5
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "Under half of a partition's copies are complete and reachable"
      description: Do not stop any node. Run `dovetail cluster health`.
  - alert: DovetailTransfersStalled
    expr: dovetail_transfers_stalled_seconds >= 30
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: "The transfers to {{ $labels.instance }} make no progress"
      description: Run `dovetail cluster health`, which names the remedy.
  - alert: DovetailRequestsFailing
    expr: |
      sum by (job) (rate(dovetail_requests_total{
        outcome=~"unavailable|deadline_exceeded|resource_exhausted|data_loss"}[5m]))
      > 0.01 * sum by (job) (rate(dovetail_requests_total[5m]))
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "More than 1% of requests fail"
      description: Run `dovetail cluster health`.
  - alert: DovetailRedisRequestsFailing
    expr: |
      sum by (job) (rate(dovetail_redis_requests_total{
        outcome=~"unavailable|deadline_exceeded|resource_exhausted|data_loss"}[5m]))
      > 0.01 * sum by (job) (rate(dovetail_redis_requests_total[5m]))
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "More than 1% of Redis commands fail"
      description: Run `dovetail cluster health`.
  - alert: DovetailDiskNearlyFull
    expr: |
      dovetail_disk_free_bytes < 0.1 * dovetail_disk_bytes
      or dovetail_disk_free_bytes < 2 * dovetail_disk_reserve_bytes
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The disk of {{ $labels.instance }} is nearly full"
      description: >-
        Delete data and run `dovetail cluster compact`, move old backups away,
        enlarge the disk or add a node.
  - alert: DovetailDiskFull
    expr: dovetail_disk_free_bytes < dovetail_disk_reserve_bytes
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "The disk of {{ $labels.instance }} is full"
      description: >-
        The node accepts only removals. Delete data and run
        `dovetail cluster compact`, or free other space. Writes then resume.
  - alert: DovetailBucketOverQuota
    expr: max by (job) (dovetail_buckets_over_quota) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "A bucket is over its quota and accepts only removals"
      description: >-
        Find it with `dovetail bucket usage`. Delete objects or raise the quota.
  - alert: DovetailSlowDisk
    expr: |
      dovetail_disk_latency_seconds{operation="fsync"} >= 0.2
      or dovetail_disk_latency_seconds{operation="read"} >= 0.02
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "The disk of {{ $labels.instance }} is slow"
      description: Check the device and what else uses it.
  - alert: DovetailCorruption
    expr: |
      increase(dovetail_corruptions_total[10m]) > 0
      or increase(dovetail_commits_failed_total[10m]) > 0
      or dovetail_partitions_quarantined > 0
      or dovetail_rocksdb_tables_damaged > 0
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} has corrupt data or failed disk writes"
      description: Check the node's log and disk immediately.
  - alert: DovetailReplicaBehind
    expr: |
      max by (job, peer) (dovetail_sync_lag_seconds) > 60
      or max by (job, peer) (dovetail_sync_partitions_unheard) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "Node {{ $labels.peer }} is behind or has never reported"
      description: If the lag grows, check its load and network.
  - alert: DovetailHintsGrowing
    expr: dovetail_hint_bytes > 100e6
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "The hints on {{ $labels.instance }} are nearing their limit"
      description: Bring the unreachable node back, or writes for it will fail.
  - alert: DovetailLowMemory
    expr: dovetail_memory_bytes > 0.85 * (dovetail_memory_budget_bytes > 0)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} throttles clients for lack of memory"
      description: Add memory, or reduce the node's caches.
  - alert: DovetailCertificateExpiring
    expr: |
      dovetail_identity_seconds_left < 30 * 86400 and
      dovetail_identity_seconds_left < dovetail_identity_lifetime_seconds / 4
    labels: {severity: warning}
    annotations:
      summary: "The certificate of {{ $labels.instance }} expires soon"
      description: >-
        Renew it and copy the new file to the node. With the built-in CA, run
        `dovetail ca renew`.
  - alert: DovetailNoTokenKeys
    expr: dovetail_token_keys == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "No end user can log in at {{ $labels.instance }}"
      description: >-
        It has no usable key of the token issuer. Run `dovetail cluster health`.
  - alert: DovetailTokenKeysStale
    expr: dovetail_token_keys_age_seconds > 600
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} cannot refresh the token issuer's keys"
      description: Withdrawn keys still work. Run `dovetail cluster health`.
  - alert: DovetailTokenKeysNotCached
    expr: dovetail_token_keys_failing{step="cache"} == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} cannot cache the token issuer's keys"
      description: Check its disk. Run `dovetail cluster health`.
  - alert: DovetailBackupOverdue
    expr: time() - dovetail_last_backup_timestamp_seconds > 86400
    for: 24h
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has no recent backup"
      description: Run `dovetail backup create` at least once a day.
  # For hourly runs of backup_offsite.sh: with METRICS_FILE on a host, or as the
  # CronJob with kube-state-metrics. A CronJob may never have succeeded.
  - alert: DovetailOffsiteBackupOverdue
    expr: |
      time() - (
        dovetail_offsite_backup_timestamp_seconds
        or kube_cronjob_status_last_successful_time{cronjob="dovetail-backup"}
        or kube_cronjob_created{cronjob="dovetail-backup"}) > 4 * 3600
    labels: {severity: critical}
    annotations:
      summary: "No off-site backup has succeeded for four hours"
      description: Read the output of the last run of backup_offsite.sh.
  - alert: DovetailAutopilotBlocked
    expr: dovetail_autopilot_waiting{reason!~"steady|down|transfers|hold"} == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The autopilot needs an operator ({{ $labels.reason }})"
      description: Run `dovetail cluster autopilot`.
