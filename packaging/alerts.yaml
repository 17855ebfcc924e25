# Prometheus alerting rules. The runbook for each alert is in docs/operate/alerts.md.
groups:
  - name: clusterkit
    rules:
      # A node that is down exports nothing, so this rule remembers its cluster: while its scrapes fail,
      # or for an hour if its target has disappeared. If an address is reused, the latest cluster counts.
      - record: instance:clusterkit:last_seen
        expr: >-
          topk by (job, instance) (1, max by (job, instance, clusterkit_cluster) (
          timestamp(clusterkit_cluster_info)
          or last_over_time(instance:clusterkit:last_seen[1h]) > time() - 3600
          or (last_over_time(instance:clusterkit:last_seen[1d]) and on (job, instance) up == 0)))
      # Each alert multiplies by this series, which is 1 for each node, to get the label clusterkit_cluster.
      # A node that names no cluster, for example before it has joined, gets the name of its job.
      - record: instance:clusterkit:info
        expr: >-
          group by (job, instance, clusterkit_cluster) (instance:clusterkit:last_seen)
          or on (job, instance) label_replace(
          group by (job, instance) (last_over_time(clusterkit_map_version[1d])), "clusterkit_cluster", "$1", "job", "(.*)")
      # The time of a continuous backup's last cut. The latest counts, because a former primary may report an older one.
      - record: destination:clusterkit:last_cut
        expr: >-
          max by (clusterkit_cluster, destination) ((timestamp(kvstore_backup_last_cut_age_seconds) - kvstore_backup_last_cut_age_seconds)
          * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info)
      - alert: PartitionsUnavailable
        expr: max by (clusterkit_cluster) (clusterkit_cluster_partitions{condition="unavailable"} * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info) > 0
        for: 30s
        labels: {severity: page}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $value }} partitions are unavailable for writes"}
      # A node with a Raft term of 0 still waits to join. The last clause fires if no cluster is known at all.
      - alert: NoLeader
        expr: >-
          group by (clusterkit_cluster) (instance:clusterkit:last_seen or (instance:clusterkit:info and on (job, instance) clusterkit_raft_term > 0))
          unless group by (clusterkit_cluster) (instance:clusterkit:info and on (job, instance) (clusterkit_raft_leader == 1 or clusterkit_raft_last_contact_seconds < 5))
          or on () absent(clusterkit_raft_leader == 1)
        for: 30s
        labels: {severity: page}
        annotations: {summary: '{{ or $labels.clusterkit_cluster "The cluster" }} has no Raft leader and may have lost quorum'}
      - alert: DamagedData
        expr: (kvstore_damaged_partitions > 0) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 15m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $labels.instance }} has corrupted replicas that could not be repaired"}
      - alert: LostWrites
        expr: (kvstore_quarantined_replicas > 0) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        labels: {severity: page}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $labels.instance }} has writes in quarantine that the cluster lacks"}
      - alert: WritesRefused
        expr: sum by (clusterkit_cluster) (rate(kvstore_requests_total{op!~"get|scan",code="unavailable"}[1m]) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $value }} writes per second are being rejected"}
      - alert: DiskAlmostFull
        expr: (kvstore_disk_free_bytes < (kvstore_disk_low_bytes + kvstore_disk_reserve_bytes) / 2) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        labels: {severity: page}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: Disk almost full on {{ $labels.instance }}: {{ $value | humanize1024 }}B free, writes will soon be rejected"}
      # A node exports this series only for repeated rejections, and drops it five minutes after the last one.
      # A short burst therefore clears before the alert fires.
      - alert: RefusalRepeats
        expr: (kvstore_repeated_refusals > 0) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 6m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.clusterkit_cluster }}: {{ $labels.instance }} keeps rejecting {{ $labels.command }}{{ with $labels.script }} of script {{ . }}{{ end }}
            in database {{ $labels.db }}: kvctl status names the key and the limit
      # If the writer is dead, a restart or a failover ends the series. So the first clause remembers a cut until it
      # is a day old, and the second keeps an older one while a node reports it.
      - alert: BackupBehind
        expr: >-
          time() - (max_over_time(destination:clusterkit:last_cut[1d]) > time() - 86400
          or max_over_time(destination:clusterkit:last_cut[10m])) > 300
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: The last cut of the backup to {{ $labels.destination }} is {{ $value | humanizeDuration }} old"}
      # Prometheus also rejects an expired certificate, so the second clause uses the last successful scrape.
      - alert: CertificateInvalid
        expr: >-
          max by (job, instance) (clusterkit_certificate_problem{problem="invalid"} == 1
          or (last_over_time(clusterkit_certificate_expiry_timestamp_seconds[1d]) < time() and on (job, instance) up == 0))
          * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: The TLS certificate on {{ $labels.instance }} is expired or invalid"}
      - alert: CertificateExpiresSoon
        expr: (clusterkit_certificate_problem{problem="expiring"} == 1) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: The TLS certificate on {{ $labels.instance }} expires soon"}
      - alert: CertificateNotRenewed
        expr: (clusterkit_certificate_problem{problem="not_renewed"} == 1) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $labels.instance }} cannot reload its TLS certificate"}
      - alert: LogLinesDropped
        expr: (increase(clusterkit_log_lines_dropped_total[1h]) > 0) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $labels.instance }} is dropping log lines"}
      - alert: DiskLow
        expr: (kvstore_disk_free_bytes < kvstore_disk_low_bytes) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: Low disk space on {{ $labels.instance }}: {{ $value | humanize1024 }}B free"}
      - alert: DiskFillsUp
        expr: (predict_linear(kvstore_disk_free_bytes[1h], 6 * 3600) < kvstore_disk_reserve_bytes) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $labels.instance }} is predicted to run out of disk space within six hours"}
      - alert: NodeDown
        expr: max by (clusterkit_cluster) (clusterkit_nodes{state="dead"} * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info) > 0
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $value }} nodes are down"}
      - alert: TooFewCopies
        expr: max by (clusterkit_cluster) (clusterkit_cluster_partitions{condition="under_replicated"} * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info) > 0
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $value }} partitions are under-replicated"}
      - alert: ManyFailovers
        expr: >-
          max by (clusterkit_cluster) (increase(clusterkit_primary_changes_total{cause="failover"}[1h]) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info)
          > sum by (clusterkit_cluster) (kvstore_partitions_served * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info)
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $value }} partition failovers in the last hour"}
      - alert: RequestsPanic
        expr: (increase(kvstore_request_panics_total[1h]) > 0) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: A request handler panicked on {{ $labels.instance }}"}
      - alert: MethodsPanic
        expr: (increase(kvstore_object_panics_total[1h]) > 0) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: Object method {{ $labels.type }}.{{ $labels.method }} panicked on {{ $labels.instance }}"}
      - alert: SlowWrites
        expr: histogram_quantile(0.99, sum by (clusterkit_cluster, le) (rate(kvstore_request_duration_seconds_bucket{op="set"}[5m]) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info)) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: High write latency: p99 is {{ $value }} s"}
      - alert: NodeDegraded
        expr: max by (clusterkit_cluster, degraded_node, reason) (max_over_time(clusterkit_degraded_node[2m]) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info) == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $labels.degraded_node }} is degraded: {{ $labels.reason }}"}
      - alert: SlowDisk
        expr: (kvstore_disk_slow == 1) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: Disk latency on {{ $labels.instance }} is much higher than on other nodes"}
      - alert: BadLink
        expr: (clusterkit_bad_links > 0) * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: Network problem on {{ $labels.instance }}: links to other nodes are {{ $labels.problem }}"}
      # An application without the store retries a failed hook, so its series is 0 during each attempt.
      - alert: MigrationsStuck
        expr: >-
          (max by (job, instance) (max_over_time(kvstore_migration_stuck[1m])) > 0
          or max by (job, instance) (max_over_time(clusterkit_hook_copies{phase="failed"}[1m])) > 0)
          * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: {{ $value }} migrations to {{ $labels.instance }} are stuck"}
      - alert: MovesPaused
        expr: max by (clusterkit_cluster) (clusterkit_moves_paused * on (job, instance) group_left (clusterkit_cluster) instance:clusterkit:info) == 1
        for: 2h
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.clusterkit_cluster }}: Rebalancing is still paused"}
