# Alert rules for Prometheus. docs/operate/alerts.md says for each of them what to do.
groups:
  - name: clusterkit
    rules:
      - alert: PartitionsUnavailable
        expr: max(clusterkit_cluster_partitions{condition="unavailable"}) > 0
        for: 30s
        labels: {severity: page}
        annotations: {summary: "{{ $value }} partitions accept no writes"}
      - alert: NoLeader
        expr: sum(clusterkit_raft_leader) == 0 or absent(clusterkit_raft_leader)
        for: 30s
        labels: {severity: page}
        annotations: {summary: "The nodes have elected no leader"}
      - alert: DamagedData
        expr: kvstore_damaged_partitions > 0
        for: 15m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has damaged copies that could not be replaced"}
      - alert: WritesRefused
        expr: sum(rate(kvstore_requests_total{op!~"get|scan",code="unavailable"}[1m])) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $value }} writes per second are refused"}
      - alert: DiskAlmostFull
        expr: kvstore_disk_free_bytes < (kvstore_disk_low_bytes + kvstore_disk_reserve_bytes) / 2
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} is about to refuse writes: {{ $value | humanize1024 }}B of disk space are left"}
      # A node has a series only for a refusal that repeats, and ends it five minutes after the last time.
      # So a burst of refusals is over before the alert fires.
      - alert: RefusalRepeats
        expr: kvstore_repeated_refusals > 0
        for: 6m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.instance }} keeps refusing {{ $labels.command }}{{ with $labels.script }} of the script {{ . }}{{ end }}
            on the key "{{ $labels.key }}" in database {{ $labels.db }}: {{ $labels.limit }}
      # Prometheus refuses an expired certificate too, so the second part uses the last scrape.
      - alert: CertificateInvalid
        expr: >-
          max by (instance) (clusterkit_certificate_problem{problem="invalid"} == 1
          or (last_over_time(clusterkit_certificate_expiry_timestamp_seconds[1d]) < time() and on (instance) up == 0))
        for: 1m
        labels: {severity: page}
        annotations: {summary: "Clients refuse the certificate of {{ $labels.instance }}"}
      - alert: CertificateExpiresSoon
        expr: clusterkit_certificate_problem{problem="expiring"} == 1
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "The certificate of {{ $labels.instance }} expires soon"}
      - alert: CertificateNotRenewed
        expr: clusterkit_certificate_problem{problem="not_renewed"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot use its certificate files"}
      - alert: LogLinesDropped
        expr: increase(clusterkit_log_lines_dropped_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} loses lines of its log"}
      - alert: DiskLow
        expr: kvstore_disk_free_bytes < kvstore_disk_low_bytes
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left"}
      - alert: DiskFillsUp
        expr: predict_linear(kvstore_disk_free_bytes[1h], 6 * 3600) < kvstore_disk_reserve_bytes
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "At this rate, {{ $labels.instance }} refuses writes within six hours"}
      - alert: NodeDown
        expr: max(clusterkit_nodes{state="dead"}) > 0
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} nodes are down"}
      - alert: TooFewCopies
        expr: max(clusterkit_cluster_partitions{condition="under_replicated"}) > 0
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} partitions have too few copies"}
      - alert: ManyFailovers
        expr: max(increase(clusterkit_primary_changes_total{cause="failover"}[1h])) > sum(kvstore_partitions_served)
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} primaries failed over in an hour"}
      - alert: RequestsPanic
        expr: increase(kvstore_request_panics_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "Requests have failed on {{ $labels.instance }} because of a bug"}
      - alert: MethodsPanic
        expr: increase(kvstore_object_panics_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "The method {{ $labels.method }} of {{ $labels.type }} has panicked on {{ $labels.instance }}"}
      - alert: SlowWrites
        expr: histogram_quantile(0.99, sum by (le) (rate(kvstore_request_duration_seconds_bucket{op="set"}[5m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "1 % of the writes take longer than {{ $value }} s"}
      - alert: SlowDisk
        expr: kvstore_disk_slow == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "The disk of {{ $labels.instance }} is much slower than the others"}
      - alert: BadLink
        expr: clusterkit_bad_links > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has {{ $labels.problem }} links to other nodes"}
      - alert: MovesPaused
        expr: max(clusterkit_moves_paused) == 1
        for: 2h
        labels: {severity: ticket}
        annotations: {summary: "The moves of partitions are still paused"}
