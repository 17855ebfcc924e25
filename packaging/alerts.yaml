# Prometheus alerting rules. The runbook for each alert is in docs/operate/alerts.md.
groups:
  - name: clusterkit
    rules:
      - alert: PartitionsUnavailable
        expr: max(clusterkit_cluster_partitions{condition="unavailable"}) > 0
        for: 30s
        labels: {severity: page}
        annotations: {summary: "{{ $value }} partitions are unavailable for writes"}
      - alert: NoLeader
        expr: sum(clusterkit_raft_leader) == 0 or absent(clusterkit_raft_leader)
        for: 30s
        labels: {severity: page}
        annotations: {summary: "The cluster has no Raft leader and may have lost quorum"}
      - alert: DamagedData
        expr: kvstore_damaged_partitions > 0
        for: 15m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has corrupted replicas that could not be repaired"}
      - alert: LostWrites
        expr: kvstore_quarantined_replicas > 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has writes in quarantine that the cluster lacks"}
      - alert: WritesRefused
        expr: sum(rate(kvstore_requests_total{op!~"get|scan",code="unavailable"}[1m])) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $value }} writes per second are being rejected"}
      - alert: DiskAlmostFull
        expr: kvstore_disk_free_bytes < (kvstore_disk_low_bytes + kvstore_disk_reserve_bytes) / 2
        labels: {severity: page}
        annotations: {summary: "Disk almost full on {{ $labels.instance }}: {{ $value | humanize1024 }}B free, writes will soon be rejected"}
      # A node exports this series only for repeated rejections, and drops it five minutes after the last one.
      # A short burst therefore clears before the alert fires.
      - alert: RefusalRepeats
        expr: kvstore_repeated_refusals > 0
        for: 6m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.instance }} keeps rejecting {{ $labels.command }}{{ with $labels.script }} of script {{ . }}{{ end }}
            in database {{ $labels.db }}: kvctl status names the key and the limit
      # Prometheus also rejects an expired certificate, so the second clause uses the last successful scrape.
      - alert: CertificateInvalid
        expr: >-
          max by (instance) (clusterkit_certificate_problem{problem="invalid"} == 1
          or (last_over_time(clusterkit_certificate_expiry_timestamp_seconds[1d]) < time() and on (instance) up == 0))
        for: 1m
        labels: {severity: page}
        annotations: {summary: "The TLS certificate on {{ $labels.instance }} is expired or invalid"}
      - alert: CertificateExpiresSoon
        expr: clusterkit_certificate_problem{problem="expiring"} == 1
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "The TLS certificate on {{ $labels.instance }} expires soon"}
      - alert: CertificateNotRenewed
        expr: clusterkit_certificate_problem{problem="not_renewed"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot reload its TLS certificate"}
      - alert: LogLinesDropped
        expr: increase(clusterkit_log_lines_dropped_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} is dropping log lines"}
      - alert: DiskLow
        expr: kvstore_disk_free_bytes < kvstore_disk_low_bytes
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "Low disk space on {{ $labels.instance }}: {{ $value | humanize1024 }}B free"}
      - alert: DiskFillsUp
        expr: predict_linear(kvstore_disk_free_bytes[1h], 6 * 3600) < kvstore_disk_reserve_bytes
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} is predicted to run out of disk space within six hours"}
      - alert: NodeDown
        expr: max(clusterkit_nodes{state="dead"}) > 0
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} nodes are down"}
      - alert: TooFewCopies
        expr: max(clusterkit_cluster_partitions{condition="under_replicated"}) > 0
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} partitions are under-replicated"}
      - alert: ManyFailovers
        expr: max(increase(clusterkit_primary_changes_total{cause="failover"}[1h])) > sum(kvstore_partitions_served)
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} partition failovers in the last hour"}
      - alert: RequestsPanic
        expr: increase(kvstore_request_panics_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "A request handler panicked on {{ $labels.instance }}"}
      - alert: MethodsPanic
        expr: increase(kvstore_object_panics_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "Object method {{ $labels.type }}.{{ $labels.method }} panicked on {{ $labels.instance }}"}
      - alert: SlowWrites
        expr: histogram_quantile(0.99, sum by (le) (rate(kvstore_request_duration_seconds_bucket{op="set"}[5m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "High write latency: p99 is {{ $value }} s"}
      - alert: NodeDegraded
        expr: max by (degraded_node, reason) (max_over_time(clusterkit_degraded_node[2m])) == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.degraded_node }} is degraded: {{ $labels.reason }}"}
      - alert: SlowDisk
        expr: kvstore_disk_slow == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "Disk latency on {{ $labels.instance }} is much higher than on other nodes"}
      - alert: BadLink
        expr: clusterkit_bad_links > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "Network problem on {{ $labels.instance }}: links to other nodes are {{ $labels.problem }}"}
      # An application without the store retries a failed hook, so its series is 0 during each attempt.
      - alert: MigrationsStuck
        expr: >-
          max by (instance) (max_over_time(kvstore_migration_stuck[1m])) > 0
          or max by (instance) (max_over_time(clusterkit_hook_copies{phase="failed"}[1m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} migrations to {{ $labels.instance }} are stuck"}
      - alert: MovesPaused
        expr: max(clusterkit_moves_paused) == 1
        for: 2h
        labels: {severity: ticket}
        annotations: {summary: "Rebalancing is still paused"}
