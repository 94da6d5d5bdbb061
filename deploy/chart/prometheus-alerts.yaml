# Prometheus alert rules for Sequitur. Add this file to rule_files, and scrape each cluster as one job whose name
# begins with "sequitur". docs/store/runbook.md has an entry for each alert.
#
# The delays outlast the restart of a node. Rules with max_over_time also fire for a problem that comes and goes.
groups:
  - name: sequitur
    rules:
      - alert: SequiturClusterDown
        expr: max by (job) (up{job=~"sequitur.*"}) == 0 or absent(up{job=~"sequitur.*"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node responds to Prometheus"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#lost-majority

      - alert: SequiturMajorityLost
        # A node with an outdated list of voters may see a majority, but cannot become the leader.
        expr: >-
          max by (job) (sequitur_voters_up / (sequitur_voters > 0)) <= 0.5
          or (min by (job) (sequitur_voters_up / (sequitur_voters > 0)) <= 0.5 and max by (job) (sequitur_leader) == 0)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The voters of {{ $labels.job }} have no working majority"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#lost-majority

      - alert: SequiturNodeDown
        expr: up{job=~"sequitur.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not respond to Prometheus"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#node-down

      - alert: SequiturMemberDown
        expr: count by (job, peer) (sequitur_peer_up == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Other members cannot reach {{ $labels.peer }}"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#node-down

      - alert: SequiturTombstonesBlocked
        expr: sequitur_problems{kind="tombstones-blocked"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Tombstones fill the memory of {{ $labels.instance }} while a member is down"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#node-down

      - alert: SequiturReplacementBlocked
        # Only the leader of the voters reports this, and it may change.
        expr: max by (job) (sequitur_problems{kind="replacement-blocked"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} cannot replace a member that is down"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#node-down

      - alert: SequiturMissingReplica
        # Only the leader of the voters reports this, and it may change.
        expr: max by (job) (sequitur_problems{kind="missing-replica"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A shard of {{ $labels.job }} has too few replicas, and no spare can fill it"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#missing-replica

      - alert: SequiturRemovalBlocked
        expr: max by (job) (sequitur_problems{kind="removal-blocked"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.job }} is being removed, but its replica cannot move"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#removal-blocked

      - alert: SequiturNodeNotReady
        expr: |
          sequitur_ready == 0
            unless changes(sequitur_transfer_bytes[2m]) > 0
            unless changes(sequitur_restore_keys_restored[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready, and is not receiving data"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#node-not-ready

      - alert: SequiturNoQuorum
        expr: sequitur_problems{kind="no-quorum"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum of its shard"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#no-quorum

      - alert: SequiturCommandsFailing
        expr: max_over_time(sequitur_problems{kind="failing-commands"}[1m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "All commands for a shard fail at {{ $labels.instance }}"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#no-quorum

      - alert: SequiturBadLink
        expr: max by (job, instance) (max_over_time(sequitur_problems{kind=~"one-way-link|broken-link|lossy-link"}[1m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A link of {{ $labels.instance }} is down or loses messages"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#bad-link

      - alert: SequiturSlowDisk
        expr: count by (job, member) (max_over_time(sequitur_problem_info{kind="slow-disk"}[1m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.member }} is slow"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#slow-disk

      - alert: SequiturLag
        # A new node also lags while it copies its shard, which can take longer than this rule waits.
        expr: |
          sequitur_problems{kind="lag"} > 0
            unless on (job, instance) (sequitur_ready == 0 and delta(sequitur_transfer_slots_done[5m]) > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stays behind the other replicas"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#lag

      - alert: SequiturDiskFull
        expr: max_over_time(sequitur_problems{kind="disk-full"}[1m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects new values, because its disk is full"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#disk-full

      - alert: SequiturDiskNearlyFull
        expr: sequitur_disk_free_bytes < 2 * sequitur_disk_least_bytes unless sequitur_disk_full == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than twice its --min-free left"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#disk-full

      - alert: SequiturMemoryFull
        expr: max_over_time(sequitur_problems{kind="memory-full"}[1m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects new values, because its memory is full"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#memory-full

      - alert: SequiturMemoryNearlyFull
        expr: |
          sequitur_memory_live_bytes - sequitur_idempotency_record_bytes > 0.85 * (sequitur_memory_most_bytes > 0)
            unless sequitur_memory_full == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used 85% of its memory for data"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#memory-full

      - alert: SequiturRecordsFull
        expr: max_over_time(sequitur_problems{kind="records-full"}[1m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes, because idempotency records have used up their budget"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#records-full

      - alert: SequiturRestoreTooLarge
        expr: sequitur_problems{kind="restore-too-large"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The restore at {{ $labels.instance }} does not fit into memory or on disk"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#restore-too-large

      - alert: SequiturRestoreIncomplete
        expr: max by (job) (sequitur_problems{kind="restore-incomplete"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The restore of {{ $labels.job }} is missing parts of its backup"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#restore-incomplete

      - alert: SequiturDataSetAside
        expr: sequitur_problems{kind="data-set-aside"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} keeps old data that needs a decision"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#data-set-aside

      - alert: SequiturVolumeMissing
        expr: sequitur_problems{kind="volume-missing"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no data, and waits for a volume"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#volume-missing

      - alert: SequiturVolumeOutdated
        expr: sequitur_problems{kind="volume-outdated"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has an outdated disk, and serves nothing"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#volume-outdated

      - alert: SequiturSecondCluster
        expr: sequitur_problems{kind="second-cluster"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has taken writes in a second cluster, and serves nothing"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#second-cluster

      - alert: SequiturDataLost
        expr: sequitur_problems{kind="data-lost"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves a shard that has lost all its replicas"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#data-lost

      - alert: SequiturDirectoryRemoved
        expr: sequitur_problems{kind="directory-removed"} > 0
        labels: {severity: critical}
        annotations:
          summary: "The data directory of {{ $labels.instance }} was removed or replaced"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#directory-removed

      - alert: SequiturClone
        # A clone exits at once, and its supervisor may take minutes to start it again.
        expr: count by (job, member) (max_over_time(sequitur_problem_info{kind="clone"}[10m]))
        labels: {severity: warning}
        annotations:
          summary: "A second process has run as {{ $labels.member }}, from a copy of its data directory"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#clone

      - alert: SequiturDiskDamaged
        expr: sequitur_problems{kind="disk-damaged"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found a damaged file in its data directory"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#disk-damaged

      - alert: SequiturUnreadableKeys
        expr: sequitur_problems{kind="unreadable-keys"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read some values from its disk or from another replica"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#unreadable-keys

      - alert: SequiturReplicasDiffered
        expr: sequitur_problems{kind="replicas-differed"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has repaired keys that differed from another replica"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#replicas-differed

      - alert: SequiturMixedSettings
        expr: |
          max by (job) (sequitur_require_quorum) != min by (job) (sequitur_require_quorum)
            or (max by (job) (sequitur_replace_after_seconds) > 0 and min by (job) (sequitur_replace_after_seconds) == 0)
        for: 30m
        labels: {severity: warning, kind: mixed-settings}
        annotations:
          summary: "Only some nodes of {{ $labels.job }} have --require-quorum or --replace-after"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#mixed-settings

      - alert: SequiturUpgradeIncomplete
        # An upgrade may pause to watch a canary.
        expr: count by (job) (count by (job, release) (sequitur_member_release)) > 1
        for: 1d
        labels: {severity: warning, kind: stuck-upgrade}
        annotations:
          summary: "The members of {{ $labels.job }} have run different releases for a day"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#mixed-settings

      - alert: SequiturClockWrong
        expr: sequitur_problems{kind="wrong-clock"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by 10 s or more"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#wrong-clock

      - alert: SequiturClockBehindWrites
        expr: max by (job) (sequitur_problems{kind="clock-lead"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The newest write of {{ $labels.job }} is a minute or more ahead of the clocks"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#wrong-clock

      - alert: SequiturPlacementRisk
        expr: max by (job) (sequitur_placement_risks) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} depends on one region, zone, host or copy"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#placement-risk

      - alert: SequiturMisspelledLocation
        expr: max by (job) (sequitur_problems{kind="misspelled-location"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A zone or region of {{ $labels.job }} is misspelled"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#placement-risk

      - alert: SequiturBadCredentials
        expr: sequitur_problems{kind="bad-credentials"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a certificate that peers reject, or cannot load its security files"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#bad-credentials

      # The limit suits daily backups. The age is 0 before the first one, and negative if the clocks have gone back.
      - alert: SequiturBackupOverdue
        expr: max by (job) (abs(sequitur_backup_age_seconds)) > 26 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has had no verified backup for more than 26 hours"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#backup-overdue

      - alert: SequiturCertificateExpiring
        expr: sequitur_problems{kind="certificate-expiry"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires soon, or has expired"
          runbook_url: https://github.com/sequitur-kv/sequitur/blob/main/docs/store/runbook.md#certificate-expiring
