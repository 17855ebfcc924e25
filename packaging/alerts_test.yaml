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
            exp_annotations: {summary: "At this rate, a refuses writes within six hours"}
      - {alertname: DiskLow, eval_time: 170m}
      - alertname: DiskLow
        eval_time: 185m
        exp_alerts:
          - exp_labels: {instance: a, severity: ticket}
            exp_annotations: {summary: "a has 14.34GiB of disk space left"}
      - {alertname: DiskAlmostFull, eval_time: 185m}
      - alertname: DiskAlmostFull
        eval_time: 191m
        exp_alerts:
          - exp_labels: {instance: a, severity: page}
            exp_annotations: {summary: "a is about to refuse writes: 8.754GiB of disk space are left"}
