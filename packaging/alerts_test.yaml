# promtool test rules packaging/alerts_test.yaml
rule_files: [alerts.yaml]
tests:
  # Node a loses 1 GB a minute, and would refuse writes after 200 minutes. Node b is stable.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'clusterkit_cluster_info{job="kv",instance="b",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'kvstore_disk_free_bytes{job="kv",instance="a"}', values: 200400000000-1000000000x200}
      - {series: 'kvstore_disk_low_bytes{job="kv",instance="a"}', values: 20400000000+0x200}
      - {series: 'kvstore_disk_reserve_bytes{job="kv",instance="a"}', values: 400000000+0x200}
      - {series: 'kvstore_disk_free_bytes{job="kv",instance="b"}', values: 30000000000+0x200}
      - {series: 'kvstore_disk_low_bytes{job="kv",instance="b"}', values: 20400000000+0x200}
      - {series: 'kvstore_disk_reserve_bytes{job="kv",instance="b"}', values: 400000000+0x200}
    alert_rule_test:
      - alertname: DiskFillsUp
        eval_time: 60m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, severity: ticket}
            exp_annotations: {summary: "shop/1: a is predicted to run out of disk space within six hours"}
      - {alertname: DiskLow, eval_time: 170m}
      - alertname: DiskLow
        eval_time: 185m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, severity: ticket}
            exp_annotations: {summary: "shop/1: Low disk space on a: 14.34GiB free"}
      - {alertname: DiskAlmostFull, eval_time: 185m}
      - alertname: DiskAlmostFull
        eval_time: 191m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, severity: page}
            exp_annotations: {summary: "shop/1: Disk almost full on a: 8.754GiB free, writes will soon be rejected"}
  # The certificate of a expires after 30 minutes, and its scrapes fail from then on. Node b gets
  # a wrong key after 10 minutes. Node c uses the cluster's authority, and is down after 30 minutes.
  # Node d has a certificate that is not valid yet.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x29 stale}
      - {series: 'clusterkit_cluster_info{job="kv",instance="b",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'clusterkit_cluster_info{job="kv",instance="c",clusterkit_cluster="shop/1"}', values: 1x29 stale}
      - {series: 'clusterkit_cluster_info{job="kv",instance="d",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'clusterkit_certificate_problem{job="kv",instance="a",problem="expiring"}', values: 0x9 1x19 stale}
      - {series: 'clusterkit_certificate_expiry_timestamp_seconds{job="kv",instance="a"}', values: 1800x29 stale}
      - {series: 'up{job="kv",instance="a"}', values: 1x29 0x30}
      - {series: 'clusterkit_certificate_problem{job="kv",instance="b",problem="not_renewed"}', values: 0x9 1x50}
      - {series: 'clusterkit_certificate_expiry_timestamp_seconds{job="kv",instance="c"}', values: +Inf stale}
      - {series: 'up{job="kv",instance="c"}', values: 1x29 0x30}
      - {series: 'clusterkit_certificate_problem{job="kv",instance="d",problem="invalid"}', values: 1x5 0x55}
    alert_rule_test:
      - {alertname: CertificateExpiresSoon, eval_time: 9m}
      - alertname: CertificateExpiresSoon
        eval_time: 12m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, problem: expiring, severity: ticket}
            exp_annotations: {summary: "shop/1: The TLS certificate on a expires soon"}
      - {alertname: CertificateNotRenewed, eval_time: 12m}
      - alertname: CertificateNotRenewed
        eval_time: 16m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: b, problem: not_renewed, severity: ticket}
            exp_annotations: {summary: "shop/1: b cannot reload its TLS certificate"}
      - alertname: CertificateInvalid
        eval_time: 3m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: d, severity: page}
            exp_annotations: {summary: "shop/1: The TLS certificate on d is expired or invalid"}
      - {alertname: CertificateInvalid, eval_time: 29m}
      - alertname: CertificateInvalid
        eval_time: 50m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, severity: page}
            exp_annotations: {summary: "shop/1: The TLS certificate on a is expired or invalid"}
  # Node a drops log lines after 10 minutes.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'clusterkit_log_lines_dropped_total{job="kv",instance="a"}', values: 0x9 40x90}
    alert_rule_test:
      - {alertname: LogLinesDropped, eval_time: 9m}
      - alertname: LogLinesDropped
        eval_time: 11m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, severity: ticket}
            exp_annotations: {summary: "shop/1: a is dropping log lines"}
      - {alertname: LogLinesDropped, eval_time: 80m}
  # The method withdraw panics once after 10 minutes. The method deposit only refuses calls.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'kvstore_object_panics_total{job="kv",instance="a",type="account",method="withdraw"}', values: 0x9 1x90}
      - {series: 'kvstore_object_panics_total{job="kv",instance="a",type="account",method="deposit"}', values: 0x100}
      - {series: 'kvstore_object_calls_total{job="kv",instance="a",type="account",method="deposit",outcome="refused"}', values: 0+5x100}
    alert_rule_test:
      - {alertname: MethodsPanic, eval_time: 9m}
      - alertname: MethodsPanic
        eval_time: 11m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, type: account, method: withdraw, severity: ticket}
            exp_annotations: {summary: "shop/1: Object method account.withdraw panicked on a"}
      - {alertname: MethodsPanic, eval_time: 80m}
  # A script is refused from minute 10 on. A burst of refused SETs has a series for five minutes.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'kvstore_repeated_refusals{job="kv",instance="a",command="EVALSHA",script="5d41",db="0"}', values: _x10 3+60x10 stale}
      - {series: 'kvstore_repeated_refusals{job="kv",instance="a",command="SET",db="0"}', values: _x10 3x4 stale}
    alert_rule_test:
      - {alertname: RefusalRepeats, eval_time: 14m}
      - alertname: RefusalRepeats
        eval_time: 17m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, command: EVALSHA, script: 5d41, db: "0", severity: page}
            exp_annotations: {summary: 'shop/1: a keeps rejecting EVALSHA of script 5d41 in database 0: kvctl status names the key and the limit'}
      - {alertname: RefusalRepeats, eval_time: 25m}
  # Migrations to a are stuck from minute 10 to 29, and those to b for two minutes. The hook of c keeps failing.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'clusterkit_cluster_info{job="kv",instance="b",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'clusterkit_cluster_info{job="kv",instance="c",clusterkit_cluster="shop/1"}', values: 1x200}
      - {series: 'kvstore_migration_stuck{job="kv",instance="a"}', values: 0x9 8x19 0x20}
      - {series: 'kvstore_migration_stuck{job="kv",instance="b"}', values: 0x9 2x1 0x38}
      - {series: 'clusterkit_hook_copies{job="kv",instance="b",phase="running"}', values: 8x50}
      - {series: 'clusterkit_hook_copies{job="kv",instance="c",phase="failed"}', values: 0x9 3x19 0x20}
    alert_rule_test:
      - {alertname: MigrationsStuck, eval_time: 14m}
      - alertname: MigrationsStuck
        eval_time: 16m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: a, severity: ticket}
            exp_annotations: {summary: "shop/1: 8 migrations to a are stuck"}
          - exp_labels: {clusterkit_cluster: shop/1, job: kv, instance: c, severity: ticket}
            exp_annotations: {summary: "shop/1: 3 migrations to c are stuck"}
      - {alertname: MigrationsStuck, eval_time: 33m}
  # Four clusters share a job, and shop keeps its leader. After 10 minutes, mail loses its quorum.
  # All nodes of blog fail for more than a day. The targets of chat disappear, as deleted pods do.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x1600}
      - {series: 'clusterkit_raft_leader{job="kv",instance="a"}', values: 1x1600}
      - {series: 'clusterkit_cluster_info{job="kv",instance="b",clusterkit_cluster="mail/2"}', values: 1x1600}
      - {series: 'clusterkit_raft_leader{job="kv",instance="b"}', values: 1x9 0x20 1x1570}
      - {series: 'clusterkit_cluster_info{job="kv",instance="c",clusterkit_cluster="blog/3"}', values: 1x9 stale}
      - {series: 'clusterkit_raft_leader{job="kv",instance="c"}', values: 1x9 stale}
      - {series: 'up{job="kv",instance="c"}', values: 1x9 0x1590}
      - {series: 'clusterkit_cluster_info{job="kv",instance="d",clusterkit_cluster="chat/4"}', values: 1x9 stale}
      - {series: 'clusterkit_raft_leader{job="kv",instance="d"}', values: 1x9 stale}
      - {series: 'up{job="kv",instance="d"}', values: 1x9 stale}
    alert_rule_test:
      - {alertname: NoLeader, eval_time: 9m}
      - alertname: NoLeader
        eval_time: 11m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, severity: page}
            exp_annotations: {summary: "mail/2 has no Raft leader and may have lost quorum"}
          - exp_labels: {clusterkit_cluster: blog/3, severity: page}
            exp_annotations: {summary: "blog/3 has no Raft leader and may have lost quorum"}
          - exp_labels: {clusterkit_cluster: chat/4, severity: page}
            exp_annotations: {summary: "chat/4 has no Raft leader and may have lost quorum"}
      - alertname: NoLeader
        eval_time: 65m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: blog/3, severity: page}
            exp_annotations: {summary: "blog/3 has no Raft leader and may have lost quorum"}
          - exp_labels: {clusterkit_cluster: chat/4, severity: page}
            exp_annotations: {summary: "chat/4 has no Raft leader and may have lost quorum"}
      - alertname: NoLeader
        eval_time: 26h
        exp_alerts:
          - exp_labels: {clusterkit_cluster: blog/3, severity: page}
            exp_annotations: {summary: "blog/3 has no Raft leader and may have lost quorum"}
  # Node a gets a new cluster UUID in a recovery. Node b waits to join. Node c names no cluster, and
  # is the leader of node d, which does.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x9 stale}
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/2"}', values: _x10 1x20}
      - {series: 'clusterkit_raft_leader{job="kv",instance="a"}', values: 1x30}
      - {series: 'up{job="kv",instance="a"}', values: 1x30}
      - {series: 'clusterkit_map_version{job="new",instance="b"}', values: 0x30}
      - {series: 'clusterkit_raft_leader{job="new",instance="b"}', values: 0x30}
      - {series: 'clusterkit_raft_term{job="new",instance="b"}', values: 0x30}
      - {series: 'kvstore_disk_slow{job="new",instance="b"}', values: 1x30}
      - {series: 'clusterkit_map_version{job="kv",instance="c"}', values: 7x30}
      - {series: 'clusterkit_raft_term{job="kv",instance="c"}', values: 2x30}
      - {series: 'clusterkit_raft_leader{job="kv",instance="c"}', values: 1x19 0x10}
      - {series: 'clusterkit_cluster_info{job="kv",instance="d",clusterkit_cluster="mail/3"}', values: 1x30}
      - {series: 'clusterkit_raft_last_contact_seconds{job="kv",instance="d"}', values: 0.1x19 60+60x10}
    alert_rule_test:
      - {alertname: NoLeader, eval_time: 12m}
      - alertname: NoLeader
        eval_time: 22m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: kv, severity: page}
            exp_annotations: {summary: "kv has no Raft leader and may have lost quorum"}
          - exp_labels: {clusterkit_cluster: mail/3, severity: page}
            exp_annotations: {summary: "mail/3 has no Raft leader and may have lost quorum"}
      - alertname: SlowDisk
        eval_time: 12m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: new, job: new, instance: b, severity: ticket}
            exp_annotations: {summary: "new: Disk latency on b is much higher than on other nodes"}
  # Prometheus has never reached a node.
  - interval: 1m
    input_series:
      - {series: 'up{job="kv",instance="a"}', values: 0x5}
    alert_rule_test:
      - alertname: NoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "The cluster has no Raft leader and may have lost quorum"}
  # The small cluster mail has every problem. The large and busy cluster shop has none, and must not hide them.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x130}
      - {series: 'clusterkit_cluster_info{job="kv",instance="b",clusterkit_cluster="mail/2"}', values: 1x130}
      - {series: 'clusterkit_cluster_partitions{job="kv",instance="a",condition="unavailable"}', values: 0x130}
      - {series: 'clusterkit_cluster_partitions{job="kv",instance="b",condition="unavailable"}', values: 3x130}
      - {series: 'clusterkit_cluster_partitions{job="kv",instance="a",condition="under_replicated"}', values: 0x130}
      - {series: 'clusterkit_cluster_partitions{job="kv",instance="b",condition="under_replicated"}', values: 4x130}
      - {series: 'clusterkit_nodes{job="kv",instance="a",state="dead"}', values: 0x130}
      - {series: 'clusterkit_nodes{job="kv",instance="b",state="dead"}', values: 2x130}
      - {series: 'clusterkit_moves_paused{job="kv",instance="a"}', values: 0x130}
      - {series: 'clusterkit_moves_paused{job="kv",instance="b"}', values: 1x130}
      - {series: 'kvstore_partitions_served{job="kv",instance="a"}', values: 256x130}
      - {series: 'kvstore_partitions_served{job="kv",instance="b"}', values: 8x130}
      - {series: 'clusterkit_primary_changes_total{job="kv",instance="a",cause="failover"}', values: 0x130}
      - {series: 'clusterkit_primary_changes_total{job="kv",instance="b",cause="failover"}', values: 0x99 9x30}
      - {series: 'kvstore_requests_total{job="kv",instance="a",op="set",code="unavailable"}', values: 0x130}
      - {series: 'kvstore_requests_total{job="kv",instance="b",op="set",code="unavailable"}', values: 0+60x130}
      - {series: 'kvstore_request_duration_seconds_bucket{job="kv",instance="a",op="set",le="0.25"}', values: 0+90000x130}
      - {series: 'kvstore_request_duration_seconds_bucket{job="kv",instance="b",op="set",le="0.25"}', values: 0x130}
      - {series: 'kvstore_request_duration_seconds_bucket{job="kv",instance="a",op="set",le="1"}', values: 0+90000x130}
      - {series: 'kvstore_request_duration_seconds_bucket{job="kv",instance="b",op="set",le="1"}', values: 0x130}
      - {series: 'kvstore_request_duration_seconds_bucket{job="kv",instance="a",op="set",le="+Inf"}', values: 0+90000x130}
      - {series: 'kvstore_request_duration_seconds_bucket{job="kv",instance="b",op="set",le="+Inf"}', values: 0+60x130}
      - {series: 'clusterkit_degraded_node{job="kv",instance="b",degraded_node="node-1",reason="slow_disk"}', values: 1x130}
      - {series: 'kvstore_damaged_partitions{job="kv",instance="b"}', values: 1x130}
      - {series: 'kvstore_quarantined_replicas{job="kv",instance="b"}', values: 1x130}
      - {series: 'kvstore_request_panics_total{job="kv",instance="b"}', values: 0x99 1x30}
      - {series: 'clusterkit_bad_links{job="kv",instance="b",problem="cut"}', values: 1x130}
    alert_rule_test:
      - alertname: PartitionsUnavailable
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, severity: page}
            exp_annotations: {summary: "mail/2: 3 partitions are unavailable for writes"}
      - alertname: TooFewCopies
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, severity: ticket}
            exp_annotations: {summary: "mail/2: 4 partitions are under-replicated"}
      - alertname: NodeDown
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, severity: ticket}
            exp_annotations: {summary: "mail/2: 2 nodes are down"}
      - alertname: MovesPaused
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, severity: ticket}
            exp_annotations: {summary: "mail/2: Rebalancing is still paused"}
      - alertname: ManyFailovers
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, severity: ticket}
            exp_annotations: {summary: "mail/2: 9 partition failovers in the last hour"}
      - alertname: WritesRefused
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, severity: page}
            exp_annotations: {summary: "mail/2: 1 writes per second are being rejected"}
      - alertname: SlowWrites
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, severity: ticket}
            exp_annotations: {summary: "mail/2: High write latency: p99 is 1 s"}
      - alertname: NodeDegraded
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, degraded_node: node-1, reason: slow_disk, severity: ticket}
            exp_annotations: {summary: "mail/2: node-1 is degraded: slow_disk"}
      - alertname: DamagedData
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, job: kv, instance: b, severity: page}
            exp_annotations: {summary: "mail/2: b has corrupted replicas that could not be repaired"}
      - alertname: LostWrites
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, job: kv, instance: b, severity: page}
            exp_annotations: {summary: "mail/2: b has writes in quarantine that the cluster lacks"}
      - alertname: RequestsPanic
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, job: kv, instance: b, severity: ticket}
            exp_annotations: {summary: "mail/2: A request handler panicked on b"}
      - alertname: BadLink
        eval_time: 125m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: mail/2, job: kv, instance: b, problem: cut, severity: ticket}
            exp_annotations: {summary: "mail/2: Network problem on b: links to other nodes are cut"}
  # The writers of "early" and "late" die after 2 and 10 minutes, and node a goes away for good after 12. Another
  # writer continues "early" on node b after 30 minutes. In mail/2, a destination with the same name is current.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x12 stale}
      - {series: 'clusterkit_cluster_info{job="kv",instance="b",clusterkit_cluster="shop/1"}', values: 1x40}
      - {series: 'clusterkit_cluster_info{job="kv",instance="c",clusterkit_cluster="mail/2"}', values: 1x40}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="a",destination="early"}', values: 0x2 60+60x9 stale}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="a",destination="late"}', values: 0x10 60 120 stale}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="b",destination="early"}', values: _x30 0x10}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="c",destination="late"}', values: 0x40}
    alert_rule_test:
      - {alertname: BackupBehind, eval_time: 8m}
      - alertname: BackupBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, destination: early, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to early is 8m 0s old"}
      - alertname: BackupBehind
        eval_time: 15m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, destination: early, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to early is 13m 0s old"}
      - alertname: BackupBehind
        eval_time: 18m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, destination: early, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to early is 16m 0s old"}
          - exp_labels: {clusterkit_cluster: shop/1, destination: late, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to late is 8m 0s old"}
      - alertname: BackupBehind
        eval_time: 30m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, destination: late, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to late is 20m 0s old"}
  # The writers are alive. Partition 0 fails over from a to b, while a is isolated and still reports "busy".
  # The cluster mail/2 has no continuous backup.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x30}
      - {series: 'clusterkit_cluster_info{job="kv",instance="b",clusterkit_cluster="shop/1"}', values: 1x30}
      - {series: 'clusterkit_cluster_info{job="kv",instance="c",clusterkit_cluster="mail/2"}', values: 1x30}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="a",destination="busy"}', values: 3x5 63+60x24}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="b",destination="busy"}', values: _x7 3x23}
    alert_rule_test:
      - {alertname: BackupBehind, eval_time: 6m}
      - {alertname: BackupBehind, eval_time: 7m}
      - {alertname: BackupBehind, eval_time: 8m}
      - {alertname: BackupBehind, eval_time: 15m}
      - {alertname: BackupBehind, eval_time: 20m}
  # A backup is retired at the start, and its node reports it for a day. The writer of "stalled" runs but stores
  # nothing, and its partition fails over after 25 hours. The writer of "lost" dies, and then its node restarts.
  - interval: 4m
    input_series:
      - {series: 'clusterkit_cluster_info{job="kv",instance="a",clusterkit_cluster="shop/1"}', values: 1x390}
      - {series: 'clusterkit_cluster_info{job="kv",instance="b",clusterkit_cluster="shop/1"}', values: 1x390}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="a",destination="retired"}', values: 0+240x359 stale}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="a",destination="stalled"}', values: 0+240x374 stale}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="b",destination="lost"}', values: 0 240 stale}
      - {series: 'kvstore_backup_last_cut_age_seconds{job="kv",instance="b",destination="stalled"}', values: _x376 90240+240x14}
    alert_rule_test:
      - alertname: BackupBehind
        eval_time: 23h
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, destination: lost, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to lost is 23h 0m 0s old"}
          - exp_labels: {clusterkit_cluster: shop/1, destination: retired, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to retired is 23h 0m 0s old"}
          - exp_labels: {clusterkit_cluster: shop/1, destination: stalled, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to stalled is 23h 0m 0s old"}
      - alertname: BackupBehind
        eval_time: 25h2m
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, destination: stalled, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to stalled is 1d 1h 2m 0s old"}
      - alertname: BackupBehind
        eval_time: 26h
        exp_alerts:
          - exp_labels: {clusterkit_cluster: shop/1, destination: stalled, severity: page}
            exp_annotations: {summary: "shop/1: The last cut of the backup to stalled is 1d 2h 0m 0s old"}
