# Rules for Prometheus. They expect the nodes to be scraped as job "scaidrive"; each names the
# runbook that tells what to do, by its path in this project.
groups:
  - name: scaidrive-nodes
    rules:
      - alert: ScaiDriveNodeDown
        expr: up{job="scaidrive"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: After ten minutes the others make anew what it held.
          runbook: deploy/runbooks/lost-node.md
      - alert: ScaiDriveNodeOut
        expr: max(scaidrive_cluster_nodes{state="out"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are counted out"
          description: What they held is made anew. Bring them back, or remove them.
          runbook: deploy/runbooks/lost-node.md#replace-a-dead-node
      - alert: ScaiDriveNodeRefused
        expr: >-
          increase(
          scaidrive_cluster_refused_total{reason=~"clock|expired|not_valid_yet|other_cluster|removed"}[5m]
          ) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses another node: {{ $labels.reason }}"
          description: A clock is wrong, a node was removed and still runs, or founded its own cluster.
          runbook: deploy/runbooks/lost-node.md#node-rejected
      - alert: ScaiDriveNodeLags
        expr: scalar(max(scaidrive_raft_commit_index)) - scaidrive_raft_apply_index > 5000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind"
          description: It answers late. Its drive or its network is too slow, or it catches up.
          runbook: deploy/runbooks/lost-node.md#node-lags
      - alert: ScaiDriveVersionsDiffer
        expr: count(count by (version) (scaidrive_node_info)) > 1
        for: 1d
        labels: {severity: info}
        annotations:
          summary: Nodes have run different versions for a day
          description: An upgrade was begun and not finished.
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
          summary: Half of the voting nodes or more do not answer
          description: Nothing can be written, and reads fail.
          runbook: deploy/runbooks/lost-quorum.md
      - alert: ScaiDriveNoLeader
        # One that leads and cannot be scraped is named by the others.
        expr: max(scaidrive_raft_is_leader) == 0 and min(scaidrive_raft_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node leads
          description: Nothing can be written, and reads fail.
          runbook: deploy/runbooks/lost-quorum.md
      - alert: ScaiDriveElections
        expr: max(changes(scaidrive_raft_term[30m])) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Another node is elected again and again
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
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} is full within three days"
          description: Add drives or nodes before it is.
          runbook: deploy/runbooks/full-disk.md
      - alert: ScaiDriveDriveNearlyFull
        expr: scaidrive_drive_free_bytes / scaidrive_drive_total_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} is full to nine tenths"
          description: Chunks that it does not take go to other nodes, as long as those have room.
          runbook: deploy/runbooks/full-disk.md
      - alert: ScaiDriveDriveFull
        expr: >-
          scaidrive_drive_free_bytes
          < 1.1 * clamp_max(scaidrive_drive_total_bytes / 50, 1073741824)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} is full"
          description: It takes no chunks. The first drive of a node also holds tables and log.
          runbook: deploy/runbooks/full-disk.md
      - alert: ScaiDriveLogLarge
        expr: scaidrive_raft_log_bytes > 2147483648
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The log of {{ $labels.instance }} has {{ $value | humanize1024 }}B"
          description: It is purged by size; that it is not is a sign of a drive that fails.
          runbook: deploy/runbooks/full-disk.md#raft-log-grows
      - alert: ScaiDriveDriveFails
        expr: scaidrive_drives{state=~"suspect|silent"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} drives of {{ $labels.instance }} are {{ $labels.state }}"
          description: A drive fails or does not answer.
          runbook: deploy/runbooks/lost-node.md#drive-failure
      - alert: ScaiDriveDriveMissing
        expr: >-
          sum by (instance) (scaidrive_drives)
          < max_over_time(sum by (instance) (scaidrive_drives)[7d:1h])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has fewer drives than it had lately"
          description: One was left out at the last start, as the log says, or taken away.
          runbook: deploy/runbooks/lost-node.md#drive-failure
      - alert: ScaiDriveShardsRotten
        expr: scaidrive_shards_rotten > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.instance }} are unreadable and not yet mended"
          description: They are mended from other nodes, if enough of those answer.
          runbook: deploy/runbooks/lost-node.md#drive-failure

  - name: scaidrive-redundancy
    rules:
      - alert: ScaiDriveChunksLost
        expr: max(scaidrive_chunks_lost) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} chunks cannot be read any more"
          description: Files are cut off until nodes or drives come back, or somebody uploads them again.
          runbook: deploy/runbooks/restore.md
      - alert: ScaiDriveRepairStalls
        expr: >-
          sum(scaidrive_shards_to_repair) > 0
          and sum(delta(scaidrive_shards_mended[1h])) <= 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards are to be made anew, and none are"
          description: Too few nodes answer, or they have no room.
          runbook: deploy/runbooks/lost-node.md#repair-stalls
      - alert: ScaiDriveLayoutMoves
        expr: max(scaidrive_cluster_maps) > 1
        for: 2d
        labels: {severity: info}
        annotations:
          summary: Shards have been moving home for two days
          description: A drain or a join has not come to its end.
          runbook: deploy/runbooks/lost-node.md#repair-stalls
      - alert: ScaiDriveScrubLate
        expr: scaidrive_drive_scrub_seconds > 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} was not read for a month"
          description: Every byte is read within a fortnight; this drive is too slow for it.
          runbook: deploy/runbooks/lost-node.md#drive-failure
