# Tests of the rules' delays and thresholds, for "promtool test rules". TestRunbook in cmd/kvnode checks the rules
# against the metrics of real failures.
rule_files: [prometheus-alerts.yaml]
evaluation_interval: 30s
tests:
  - name: a restart and brief problems fire nothing
    interval: 30s
    input_series:
      - {series: 'up{job="sequitur", instance="a"}', values: 1x4 0x5 1x60}
      - {series: 'up{job="sequitur", instance="b"}', values: 1x70}
      - {series: 'up{job="other", instance="c"}', values: 0x70}
      - {series: 'sequitur_peer_up{job="sequitur", instance="b", peer="a"}', values: 1x4 0x5 1x60}
      - {series: 'sequitur_ready{job="sequitur", instance="a"}', values: 1x10 0x5 1x54}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="lag"}', values: 0x10 1x5 0x54}
      - {series: 'sequitur_problems{job="sequitur", instance="b", kind="lossy-link"}', values: 0x4 1x2 0x63}
      - {series: 'sequitur_problems{job="sequitur", instance="b", kind="memory-full"}', values: 0x4 1 0x65}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[35m])', eval_time: 35m, exp_samples: []}

  - name: problems that come and go, or change their kind, fire
    interval: 30s
    input_series:
      - {series: 'up{job="sequitur", instance="a"}', values: 1x12}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="disk-full"}', values: 1 0 1 0 1 0 1 0 1 0 1 0 1}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="lossy-link"}', values: 1x3 0x8}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="broken-link"}', values: 0x3 1x8}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="SequiturDiskFull"}', value: 1}
          - {labels: '{alertname="SequiturBadLink"}', value: 1}

  - name: a node that is not ready fires only without progress
    interval: 1m
    input_series:
      - {series: 'up{job="sequitur", instance="stuck"}', values: 1x10}
      - {series: 'sequitur_ready{job="sequitur", instance="copying"}', values: 0x10}
      - {series: 'sequitur_transfer_bytes{job="sequitur", instance="copying"}', values: 0+1000x10}
      - {series: 'sequitur_ready{job="sequitur", instance="restoring"}', values: 0x10}
      - {series: 'sequitur_restore_keys_restored{job="sequitur", instance="restoring"}', values: 0+1000x10}
      - {series: 'sequitur_ready{job="sequitur", instance="stuck"}', values: 0x10}
      - {series: 'sequitur_transfer_bytes{job="sequitur", instance="stuck"}', values: 1000x10}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SequiturNodeNotReady", instance="stuck"}', value: 1}

  - name: lag fires unless a node that is not ready yet makes progress with its copy
    interval: 1m
    input_series:
      - {series: 'sequitur_problems{job="sequitur", instance="new", kind="lag"}', values: 1x20}
      - {series: 'sequitur_ready{job="sequitur", instance="new"}', values: 0x20}
      - {series: 'sequitur_transfer_slots_done{job="sequitur", instance="new"}', values: 0+10x20}
      - {series: 'sequitur_problems{job="sequitur", instance="stuck", kind="lag"}', values: 1x20}
      - {series: 'sequitur_ready{job="sequitur", instance="stuck"}', values: 0x20}
      - {series: 'sequitur_transfer_slots_done{job="sequitur", instance="stuck"}', values: 10x20}
      - {series: 'sequitur_problems{job="sequitur", instance="serving", kind="lag"}', values: 1x20}
      - {series: 'sequitur_ready{job="sequitur", instance="serving"}', values: 1x20}
      - {series: 'sequitur_transfer_slots_done{job="sequitur", instance="serving"}', values: 0+10x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="SequiturLag", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{instance="stuck"}', value: 1}
          - {labels: '{instance="serving"}', value: 1}

  - name: half of the voters are no majority, but one isolated node is no disaster
    interval: 1m
    input_series:
      - {series: 'up{job="sequitur-half", instance="a"}', values: 1x3}
      - {series: 'sequitur_voters{job="sequitur-half", instance="a"}', values: 4x3}
      - {series: 'sequitur_voters_up{job="sequitur-half", instance="a"}', values: 2x3}
      - {series: 'sequitur_voters{job="sequitur-split", instance="b"}', values: 3x3}
      - {series: 'sequitur_voters_up{job="sequitur-split", instance="b"}', values: 1x3}
      - {series: 'sequitur_voters{job="sequitur-split", instance="c"}', values: 3x3}
      - {series: 'sequitur_voters_up{job="sequitur-split", instance="c"}', values: 2x3}
      - {series: 'sequitur_leader{job="sequitur-split", instance="b"}', values: 0x3}
      - {series: 'sequitur_leader{job="sequitur-split", instance="c"}', values: 1x3}
    alert_rule_test:
      - alertname: SequiturMajorityLost
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: sequitur-half, severity: critical}
            exp_annotations:
              summary: The voters of sequitur-half have no working majority
              runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#lost-majority

  - name: a node with an outdated list of voters does not hide the loss of the majority
    interval: 1m
    input_series:
      - {series: 'sequitur_voters{job="sequitur", instance="current"}', values: 3x3}
      - {series: 'sequitur_voters_up{job="sequitur", instance="current"}', values: 1x3}
      - {series: 'sequitur_leader{job="sequitur", instance="current"}', values: 0x3}
      - {series: 'sequitur_voters{job="sequitur", instance="outdated"}', values: 3x3}
      - {series: 'sequitur_voters_up{job="sequitur", instance="outdated"}', values: 2x3}
      - {series: 'sequitur_leader{job="sequitur", instance="outdated"}', values: 0x3}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SequiturMajorityLost", alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{job="sequitur"}', value: 1}

  - name: the early warnings ignore nodes without limits, and memory that idempotency records will release
    interval: 1m
    input_series:
      - {series: 'up{job="sequitur", instance="tight"}', values: 1x11}
      - {series: 'sequitur_disk_free_bytes{job="sequitur", instance="tight"}', values: 199x11}
      - {series: 'sequitur_disk_least_bytes{job="sequitur", instance="tight"}', values: 100x11}
      - {series: 'sequitur_memory_live_bytes{job="sequitur", instance="tight"}', values: 90x11}
      - {series: 'sequitur_memory_most_bytes{job="sequitur", instance="tight"}', values: 100x11}
      - {series: 'sequitur_idempotency_record_bytes{job="sequitur", instance="tight"}', values: 0x11}
      - {series: 'sequitur_memory_live_bytes{job="sequitur", instance="busy"}', values: 90x11}
      - {series: 'sequitur_memory_most_bytes{job="sequitur", instance="busy"}', values: 100x11}
      - {series: 'sequitur_idempotency_record_bytes{job="sequitur", instance="busy"}', values: 50x11}
      - {series: 'sequitur_disk_free_bytes{job="sequitur", instance="unlimited"}', values: 0x11}
      - {series: 'sequitur_disk_least_bytes{job="sequitur", instance="unlimited"}', values: 0x11}
      - {series: 'sequitur_memory_live_bytes{job="sequitur", instance="unlimited"}', values: 90x11}
      - {series: 'sequitur_memory_most_bytes{job="sequitur", instance="unlimited"}', values: 0x11}
      - {series: 'sequitur_idempotency_record_bytes{job="sequitur", instance="unlimited"}', values: 0x11}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="SequiturDiskNearlyFull", instance="tight"}', value: 1}
          - {labels: '{alertname="SequiturMemoryNearlyFull", instance="tight"}', value: 1}

  - name: a job with another name is noticed
    interval: 1m
    input_series:
      - {series: 'up{job="store", instance="a"}', values: 1x3}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="SequiturClusterDown"}', value: 1}

  - name: the problems of restores and dead members fire after their delays, even if the leader changes
    interval: 1m
    input_series:
      - {series: 'up{job="sequitur", instance="a"}', values: 1x10}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="tombstones-blocked"}', values: 1x10}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="restore-incomplete"}', values: 1x10}
      - {series: 'sequitur_problems{job="sequitur", instance="b", kind="restore-incomplete"}', values: 1x10}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="replacement-blocked"}', values: 1x2 0x7}
      - {series: 'sequitur_problems{job="sequitur", instance="b", kind="replacement-blocked"}', values: 0x2 1x7}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="missing-replica"}', values: 1x2 0x7}
      - {series: 'sequitur_problems{job="sequitur", instance="b", kind="missing-replica"}', values: 0x2 1x7}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="removal-blocked"}', values: 1x2 0x7}
      - {series: 'sequitur_problems{job="sequitur", instance="b", kind="removal-blocked"}', values: 0x2 1x7}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="SequiturTombstonesBlocked"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="SequiturTombstonesBlocked"}', value: 1}
          - {labels: '{alertname="SequiturRestoreIncomplete"}', value: 1}
          - {labels: '{alertname="SequiturReplacementBlocked"}', value: 1}
      - expr: count(ALERTS{alertname="SequiturRemovalBlocked", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{}', value: 1}
      - expr: count(ALERTS{alertname="SequiturMissingReplica", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{}', value: 1}

  - name: nodes may differ in the time of --replace-after, but not in having it
    interval: 1m
    input_series:
      - {series: 'sequitur_replace_after_seconds{job="sequitur-mixed", instance="a"}', values: 600x30}
      - {series: 'sequitur_replace_after_seconds{job="sequitur-mixed", instance="b"}', values: 0x30}
      - {series: 'sequitur_replace_after_seconds{job="sequitur-on", instance="a"}', values: 600x30}
      - {series: 'sequitur_replace_after_seconds{job="sequitur-on", instance="b"}', values: 900x30}
      - {series: 'sequitur_replace_after_seconds{job="sequitur-off", instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SequiturMixedSettings", alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{job="sequitur-mixed"}', value: 1}

  - name: an upgrade may take hours, but not a day
    interval: 5m
    input_series:
      - {series: 'sequitur_member_release{job="sequitur-stuck", instance="a", member="a", release="0.6.0"}', values: 1x290}
      - {series: 'sequitur_member_release{job="sequitur-stuck", instance="a", member="b", release="0.5.0"}', values: 1x290}
      - {series: 'sequitur_member_release{job="sequitur-done", instance="a", member="a", release="0.6.0"}', values: 1x290}
      - {series: 'sequitur_member_release{job="sequitur-done", instance="a", member="b", release="0.5.0"}', values: 1x200}
      - {series: 'sequitur_member_release{job="sequitur-done", instance="a", member="b", release="0.6.0"}', values: _x200 1x90}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SequiturUpgradeIncomplete", alertstate="firing"})
        eval_time: 12h
        exp_samples: []
      - expr: count by (job) (ALERTS{alertname="SequiturUpgradeIncomplete", alertstate="firing"})
        eval_time: 24h5m
        exp_samples:
          - {labels: '{job="sequitur-stuck"}', value: 1}

  - name: a wrong clock fires while it lasts, and a clone for ten minutes
    interval: 1m
    input_series:
      - {series: 'up{job="sequitur", instance="a"}', values: 1x40}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="wrong-clock"}', values: 1x20 0x19}
      - {series: 'sequitur_problems{job="sequitur", instance="b", kind="wrong-clock"}', values: 0x12 1x2 0x24}
      - {series: 'sequitur_problems{job="sequitur", instance="a", kind="clock-lead"}', values: 1x20 0x19}
      - {series: 'sequitur_problem_info{job="sequitur", instance="a", kind="clone", member="b"}', values: _x8 1 stale}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="SequiturClockWrong", instance="a"}', value: 1}
          - {labels: '{alertname="SequiturClockBehindWrites"}', value: 1}
          - {labels: '{alertname="SequiturClone"}', value: 1}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: a backup is overdue only once backups have begun
    interval: 1m
    input_series:
      - {series: 'sequitur_backup_age_seconds{job="sequitur-never", instance="a"}', values: NaN+0x20}
      - {series: 'sequitur_backup_age_seconds{job="sequitur-daily", instance="a"}', values: 86400+60x20}
      - {series: 'sequitur_backup_age_seconds{job="sequitur-stopped", instance="a"}', values: 93600+60x20}
      - {series: 'sequitur_backup_age_seconds{job="sequitur-stopped", instance="starting"}', values: NaN+0x20}
      - {series: 'sequitur_backup_age_seconds{job="sequitur-future", instance="a"}', values: -999999+60x20}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="SequiturBackupOverdue", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{job="sequitur-stopped"}', value: 1}
          - {labels: '{job="sequitur-future"}', value: 1}
