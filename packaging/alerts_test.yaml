# promtool test rules packaging/alerts_test.yaml
rule_files: [alerts.yaml]
tests:
  # Node a loses 1 GB a minute, and would refuse writes after 200 minutes. Node b is stable.
  - interval: 1m
    input_series:
      - {series: 'kvstore_disk_free_bytes{instance="a"}', values: 200400000000-1000000000x200}
      - {series: 'kvstore_disk_low_bytes{instance="a"}', values: 20400000000+0x200}
      - {series: 'kvstore_disk_reserve_bytes{instance="a"}', values: 400000000+0x200}
      - {series: 'kvstore_disk_free_bytes{instance="b"}', values: 30000000000+0x200}
      - {series: 'kvstore_disk_low_bytes{instance="b"}', values: 20400000000+0x200}
      - {series: 'kvstore_disk_reserve_bytes{instance="b"}', values: 400000000+0x200}
    alert_rule_test:
      - alertname: DiskFillsUp
        eval_time: 60m
        exp_alerts:
          - exp_labels: {instance: a, severity: ticket}
            exp_annotations: {summary: "a is predicted to run out of disk space within six hours"}
      - {alertname: DiskLow, eval_time: 170m}
      - alertname: DiskLow
        eval_time: 185m
        exp_alerts:
          - exp_labels: {instance: a, severity: ticket}
            exp_annotations: {summary: "Low disk space on a: 14.34GiB free"}
      - {alertname: DiskAlmostFull, eval_time: 185m}
      - alertname: DiskAlmostFull
        eval_time: 191m
        exp_alerts:
          - exp_labels: {instance: a, severity: page}
            exp_annotations: {summary: "Disk almost full on a: 8.754GiB free, writes will soon be rejected"}
  # The certificate of a expires after 30 minutes, and its scrapes fail from then on. Node b gets
  # a wrong key after 10 minutes. Node c uses the cluster's authority, and is down after 30 minutes.
  # Node d has a certificate that is not valid yet.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_certificate_problem{instance="a",problem="expiring"}', values: 0x9 1x19 stale}
      - {series: 'clusterkit_certificate_expiry_timestamp_seconds{instance="a"}', values: 1800x29 stale}
      - {series: 'up{instance="a"}', values: 1x29 0x30}
      - {series: 'clusterkit_certificate_problem{instance="b",problem="not_renewed"}', values: 0x9 1x50}
      - {series: 'clusterkit_certificate_expiry_timestamp_seconds{instance="c"}', values: +Inf stale}
      - {series: 'up{instance="c"}', values: 1x29 0x30}
      - {series: 'clusterkit_certificate_problem{instance="d",problem="invalid"}', values: 1x5 0x55}
    alert_rule_test:
      - {alertname: CertificateExpiresSoon, eval_time: 9m}
      - alertname: CertificateExpiresSoon
        eval_time: 12m
        exp_alerts:
          - exp_labels: {instance: a, problem: expiring, severity: ticket}
            exp_annotations: {summary: "The TLS certificate on a expires soon"}
      - {alertname: CertificateNotRenewed, eval_time: 12m}
      - alertname: CertificateNotRenewed
        eval_time: 16m
        exp_alerts:
          - exp_labels: {instance: b, problem: not_renewed, severity: ticket}
            exp_annotations: {summary: "b cannot reload its TLS certificate"}
      - alertname: CertificateInvalid
        eval_time: 3m
        exp_alerts:
          - exp_labels: {instance: d, severity: page}
            exp_annotations: {summary: "The TLS certificate on d is expired or invalid"}
      - {alertname: CertificateInvalid, eval_time: 29m}
      - alertname: CertificateInvalid
        eval_time: 50m
        exp_alerts:
          - exp_labels: {instance: a, severity: page}
            exp_annotations: {summary: "The TLS certificate on a is expired or invalid"}
  # Node a drops log lines after 10 minutes.
  - interval: 1m
    input_series:
      - {series: 'clusterkit_log_lines_dropped_total{instance="a"}', values: 0x9 40x90}
    alert_rule_test:
      - {alertname: LogLinesDropped, eval_time: 9m}
      - alertname: LogLinesDropped
        eval_time: 11m
        exp_alerts:
          - exp_labels: {instance: a, severity: ticket}
            exp_annotations: {summary: "a is dropping log lines"}
      - {alertname: LogLinesDropped, eval_time: 80m}
  # The method withdraw panics once after 10 minutes. The method deposit only refuses calls.
  - interval: 1m
    input_series:
      - {series: 'kvstore_object_panics_total{instance="a",type="account",method="withdraw"}', values: 0x9 1x90}
      - {series: 'kvstore_object_panics_total{instance="a",type="account",method="deposit"}', values: 0x100}
      - {series: 'kvstore_object_calls_total{instance="a",type="account",method="deposit",outcome="refused"}', values: 0+5x100}
    alert_rule_test:
      - {alertname: MethodsPanic, eval_time: 9m}
      - alertname: MethodsPanic
        eval_time: 11m
        exp_alerts:
          - exp_labels: {instance: a, type: account, method: withdraw, severity: ticket}
            exp_annotations: {summary: "Object method account.withdraw panicked on a"}
      - {alertname: MethodsPanic, eval_time: 80m}
  # A script is refused from minute 10 on. A burst of refused SETs has a series for five minutes.
  - interval: 1m
    input_series:
      - {series: 'kvstore_repeated_refusals{instance="a",command="EVALSHA",script="5d41",db="0"}', values: _x10 3+60x10 stale}
      - {series: 'kvstore_repeated_refusals{instance="a",command="SET",db="0"}', values: _x10 3x4 stale}
    alert_rule_test:
      - {alertname: RefusalRepeats, eval_time: 14m}
      - alertname: RefusalRepeats
        eval_time: 17m
        exp_alerts:
          - exp_labels: {instance: a, command: EVALSHA, script: 5d41, db: "0", severity: page}
            exp_annotations: {summary: 'a keeps rejecting EVALSHA of script 5d41 in database 0: kvctl status names the key and the limit'}
      - {alertname: RefusalRepeats, eval_time: 25m}
  # Migrations to a are stuck from minute 10 to 29, and those to b for two minutes. The hook of c keeps failing.
  - interval: 1m
    input_series:
      - {series: 'kvstore_migration_stuck{instance="a"}', values: 0x9 8x19 0x20}
      - {series: 'kvstore_migration_stuck{instance="b"}', values: 0x9 2x1 0x38}
      - {series: 'clusterkit_hook_copies{instance="b",phase="running"}', values: 8x50}
      - {series: 'clusterkit_hook_copies{instance="c",phase="failed"}', values: 0x9 3x19 0x20}
    alert_rule_test:
      - {alertname: MigrationsStuck, eval_time: 14m}
      - alertname: MigrationsStuck
        eval_time: 16m
        exp_alerts:
          - exp_labels: {instance: a, severity: ticket}
            exp_annotations: {summary: "8 migrations to a are stuck"}
          - exp_labels: {instance: c, severity: ticket}
            exp_annotations: {summary: "3 migrations to c are stuck"}
      - {alertname: MigrationsStuck, eval_time: 33m}
