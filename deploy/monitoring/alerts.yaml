# Prometheus alerting rules. They expect the nodes to be scraped as job "scaidrive". Each names its
# runbook by its path in this repository.
groups:
  - name: scaidrive-problems
    rules:
      - alert: ScaiDriveProblem
        # Every kind that degrades the verdict, except those with a rule of their own below.
        expr: >-
          max by (kind) (scaidrive_problems{severity!="info",
          kind!~"no_leader|node_down|node_full|drive_failing|chunks_lost|key_unavailable",
          kind!~"backup_failed|connector_failing|certificate_missing|certificate_renewal_failing"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster is degraded: {{ $labels.kind }}"
          description: The console and `scaidrived status` show the cause and the next step.
          runbook: deploy/manual/admin/monitoring.md#problems
      - alert: ScaiDriveCertificateRenewalFailing
        expr: max(scaidrive_problems{kind="certificate_renewal_failing"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The HTTPS certificate was not renewed
          description: It is still valid. `scaidrived status` shows its expiry and the cause.
          runbook: deploy/manual/admin/certificates.md#failures
      - alert: ScaiDriveCertificateMissing
        expr: max(scaidrive_problems{kind="certificate_missing"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A node has no valid HTTPS certificate
          description: Clients cannot connect to it. `scaidrived status` shows the cause.
          runbook: deploy/manual/admin/certificates.md#failures

  - name: scaidrive-nodes
    rules:
      - alert: ScaiDriveNodeDown
        expr: up{job="scaidrive"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: After raft.out_after_ms (ten minutes) its data is rebuilt on the other nodes.
          runbook: deploy/runbooks/lost-node.md
      - alert: ScaiDriveNodeOut
        expr: max(scaidrive_cluster_nodes{state="out"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are marked out"
          description: Their data is rebuilt on the other nodes. Start them again, or remove them.
          runbook: deploy/runbooks/lost-node.md#replace-a-dead-node
      - alert: ScaiDriveNodeRefused
        expr: >-
          increase(
          scaidrive_cluster_refused_total{reason=~"clock|expired|not_valid_yet|other_cluster|removed"}[5m]
          ) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects another node: {{ $labels.reason }}"
          description: A clock is wrong, or the other node was removed or belongs to another cluster.
          runbook: deploy/runbooks/lost-node.md#node-rejected
      - alert: ScaiDriveNodeLags
        # Measured by the leader. Indexes of different nodes are scraped at different times.
        expr: max by (node) (scaidrive_raft_node_lag_entries) > 5000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is {{ $value }} log entries behind the leader"
          description: Its drive or network is too slow, or it is catching up after a restart.
          runbook: deploy/runbooks/lost-node.md#node-lags
      - alert: ScaiDriveVersionsDiffer
        expr: count(count by (version) (scaidrive_node_info)) > 1
        for: 1d
        labels: {severity: info}
        annotations:
          summary: Nodes have run different versions for a day
          description: A rolling upgrade is unfinished.
          runbook: deploy/runbooks/upgrade.md

  - name: scaidrive-agreement
    rules:
      - alert: ScaiDriveQuorumLost
        expr: >-
          count(up{job="scaidrive"} == 1) <= scalar(max(scaidrive_raft_voters)) / 2
          or sum(up{job="scaidrive"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Quorum lost: at least half of the voters are not responding"
          description: Reads and writes fail.
          runbook: deploy/runbooks/lost-quorum.md
      - alert: ScaiDriveNoLeader
        # A leader that cannot be scraped is still reported by the other nodes.
        expr: max(scaidrive_raft_is_leader) == 0 and min(scaidrive_raft_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader
          description: Reads and writes fail.
          runbook: deploy/runbooks/lost-quorum.md
      - alert: ScaiDriveElections
        expr: max(changes(scaidrive_raft_term[30m])) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Leader elections are frequent
          description: The network between the nodes or a drive is too slow.
          runbook: deploy/runbooks/lost-quorum.md#frequent-elections
      - alert: ScaiDriveRequestsFail
        expr: >-
          sum(rate(scaidrive_requests_total{status=~"5..",status!="507",path!~".*/(health|ready)"}[5m]))
          / sum(rate(scaidrive_requests_total{path!~".*/(health|ready)"}[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of all requests fail"
          description: There is no leader, or the drives are full or failing.
          runbook: deploy/runbooks/lost-quorum.md#requests-fail

  - name: scaidrive-drives
    rules:
      - alert: ScaiDriveDriveFills
        expr: predict_linear(scaidrive_drive_free_bytes[6h], 3 * 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} will be full in three days"
          description: Add drives or nodes.
          runbook: deploy/runbooks/full-disk.md
      - alert: ScaiDriveDriveNearlyFull
        expr: scaidrive_drive_free_bytes / scaidrive_drive_total_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} is 90% full"
          description: Once it is full, new shards go to other nodes while those have free space.
          runbook: deploy/runbooks/full-disk.md
      - alert: ScaiDriveDriveFull
        expr: >-
          scaidrive_drive_free_bytes
          < 1.1 * clamp_max(scaidrive_drive_total_bytes / 50, 1073741824)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} is full"
          description: It accepts no new shards. A node's first drive also holds its metadata.
          runbook: deploy/runbooks/full-disk.md
      - alert: ScaiDriveLogLarge
        expr: scaidrive_raft_log_bytes > 2147483648
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The Raft log of {{ $labels.instance }} is {{ $value | humanize1024 }}B"
          description: The log is not being purged, which suggests a failing drive.
          runbook: deploy/runbooks/full-disk.md#raft-log-grows
      - alert: ScaiDriveDriveFails
        expr: scaidrive_drives{state=~"suspect|silent"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} drives of {{ $labels.instance }} are {{ $labels.state }}"
          description: A drive has I/O errors (suspect) or is unresponsive (silent).
          runbook: deploy/runbooks/lost-node.md#drive-failure
      - alert: ScaiDriveDriveMissing
        expr: >-
          sum by (instance) (scaidrive_drives)
          < max_over_time(sum by (instance) (scaidrive_drives)[7d:1h])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has fewer drives than in the last week"
          description: A drive could not be opened at the last start (see the log), or was removed.
          runbook: deploy/runbooks/lost-node.md#drive-failure
      - alert: ScaiDriveShardsRotten
        expr: scaidrive_shards_rotten > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} corrupt shards on {{ $labels.instance }} are not yet repaired"
          description: They are rebuilt from other nodes when enough of those respond.
          runbook: deploy/runbooks/lost-node.md#drive-failure

  - name: scaidrive-redundancy
    rules:
      - alert: ScaiDriveChunksLost
        expr: max(scaidrive_chunks_lost) > 0 or max(scaidrive_problems{kind="chunks_lost"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} chunks are lost"
          description: Some files are unreadable. `scaidrived lost-files` lists them.
          runbook: deploy/runbooks/lost-files.md
      - alert: ScaiDriveSingleCopies
        expr: max(scaidrive_single_copy_chunks) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} chunks are stored in only one zone, node or drive"
          description: One more failure loses files. Bring back the other nodes, or give them space.
          runbook: deploy/manual/admin/cluster.md#single-copies
      - alert: ScaiDriveZoneIndispensable
        # With two zones, the quorum always needs one of them.
        expr: max(scaidrive_tolerated_zone_failures) == 0 and max(scaidrive_zones) > 2
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The loss of one zone could stop the cluster or make files unreadable
          description: "`scaidrived status` shows the cause and the next step."
          runbook: deploy/manual/admin/cluster.md#zones
      - alert: ScaiDriveRepairStalls
        expr: >-
          sum(scaidrive_shards_to_repair) > 0
          and sum(increase(scaidrive_shards_repaired_total[1h])) == 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards need rebuilding, and repair makes no progress"
          description: Too few nodes respond, or they have no free space.
          runbook: deploy/runbooks/lost-node.md#repair-stalls
      - alert: ScaiDriveLayoutMoves
        expr: max(scaidrive_cluster_maps) > 1
        for: 2d
        labels: {severity: info}
        annotations:
          summary: Rebalancing has been running for two days
          description: A drain or a join has not finished.
          runbook: deploy/runbooks/lost-node.md#repair-stalls
      - alert: ScaiDriveScrubLate
        expr: scaidrive_drive_scrub_seconds > 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} has a scrub backlog"
          description: A scrub cycle should take two weeks; this one has run for a month.
          runbook: deploy/runbooks/lost-node.md#drive-failure
      - alert: ScaiDriveBackupOld
        expr: >-
          time() - max(scaidrive_last_backup_timestamp_seconds > 0)
          > 86400 + (max(scaidrive_backup_interval_seconds > 86400) or vector(86400))
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The last complete backup is {{ $value | humanizeDuration }} old"
          description: The scheduled backup fails or no longer runs.
          runbook: deploy/runbooks/restore.md#backup-is-old
      - alert: ScaiDriveBackupFailed
        expr: max(scaidrive_backup_failed or scaidrive_problems{kind="backup_failed"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The last scheduled backup or verification failed
          description: The console and `scaidrived backup status` show the error.
          runbook: deploy/runbooks/restore.md#backup-is-old
      - alert: ScaiDriveBackupMissing
        expr: max(scaidrive_last_backup_timestamp_seconds) == 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: The cluster has never been backed up
          description: No backup is scheduled, or it has never succeeded.
          runbook: deploy/runbooks/restore.md#backup-is-old
      - alert: ScaiDriveKeyUnavailable
        expr: scaidrive_key_provider_failing > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot get the encryption key"
          description: Uploads, downloads and backups stop when its cached keys expire.
          runbook: deploy/manual/admin/encryption.md#the-key-is-unavailable
      - alert: ScaiDrivePausedAfterRestore
        expr: max by (kind) (scaidrive_integration_paused) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Still paused after a restore: {{ $labels.kind }}"
          description: An administrator must resume it, unless this cluster is a test copy.
          runbook: deploy/runbooks/restore.md#paused-after-a-restore

  - name: scaidrive-jobs
    rules:
      - alert: ScaiDriveJobsFail
        expr: max(scaidrive_jobs{state="failed"}) > max(scaidrive_jobs{state="failed"} offset 1h)
        labels: {severity: info}
        annotations:
          summary: A job failed in the last hour
          description: A large copy, move or deletion did not finish. The job shows the error.
          runbook: deploy/manual/admin/jobs.md#failures-and-limits
      - alert: ScaiDriveConnectorFailing
        expr: max(scaidrive_connectors{state="failing"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connectors have been failing for an hour"
          description: Some or all changes are not synchronized. `scaidrived status` has the cause.
          runbook: deploy/runbooks/connector.md#runs-fail
      - alert: ScaiDriveConnectorDeletionsHeld
        expr: max(scaidrive_connectors{state="held"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connectors hold back deletions"
          description: One side has lost files. A tenant administrator must confirm or reject.
          runbook: deploy/runbooks/connector.md#deletions-are-held
