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
      description: Move old backups away, enlarge the disk or add a node.
  - alert: DovetailDiskFull
    expr: dovetail_disk_free_bytes < dovetail_disk_reserve_bytes
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} rejects writes because its disk is full"
      description: Free some space; writes resume by themselves.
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
    expr: dovetail_identity_seconds_left < 30 * 86400
    labels: {severity: warning}
    annotations:
      summary: "The certificate of {{ $labels.instance }} expires within 30 days"
      description: Run `dovetail ca renew` and copy the new file to the node.
  - alert: DovetailBackupOverdue
    expr: time() - dovetail_last_backup_timestamp_seconds > 86400
    for: 24h
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has no recent backup"
      description: Run `dovetail backup create` at least once a day.
  - alert: DovetailAutopilotBlocked
    expr: dovetail_autopilot_waiting{reason!~"steady|down|transfers|hold"} == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The autopilot needs an operator ({{ $labels.reason }})"
      description: Run `dovetail cluster autopilot`.
