# Alerts for clusters of quorate, with the thresholds of etcd. The members of a cluster have one `job` in Prometheus, and nothing else has it.
groups:
  - name: quorate
    rules:
      - alert: QuorateInsufficientMembers
        expr: |
          (
            sum by (job) (up == bool 1)
              or 0 * max by (job) (last_over_time(quorate_raft_members{role="voter"}[7d]))
          )
            < (
              max by (job) (quorate_raft_members{role="voter"})
                or max by (job) (last_over_time(quorate_raft_members{role="voter"}[7d]))
            ) / 2 + 0.5
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: Only {{ $value }} members of {{ $labels.job }} are up, which is no majority.
          description: Nothing can be written. Start the members that are down.

      - alert: QuorateNoLeader
        expr: quorate_raft_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} knows no leader.'
          description: Nothing can be written there. Its status().problems says why.

      - alert: QuorateMemberFailed
        expr: quorate_raft_failed == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} is over, though its process runs.'
          description: Its disk or its state machine failed. Its status().failed says why. Restart the process.

      - alert: QuorateMembersDown
        expr: |
          (up == 0 and on (job) last_over_time(quorate_raft_members[7d]))
            or sum by (job, to) (rate(quorate_raft_peer_sent_failures_total[2m])) > 0.01
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }}{{ $labels.to }} of {{ $labels.job }} cannot be reached.'
          description: Start it, or remove it from the members. The cluster survives fewer failures until then.

      - alert: QuorateHighNumberOfLeaderChanges
        expr: max by (job) (increase(quorate_raft_leader_changes_seen_total[15m])) >= 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} had {{ $value | humanize }} new leaders within 15 minutes.'
          description: Look for a slow disk, a busy processor or a bad network.

      - alert: QuorateHighNumberOfFailedProposals
        expr: rate(quorate_raft_proposals_failed_total[15m]) > 5
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value | humanize }} proposals fail each second on {{ $labels.instance }} of {{ $labels.job }}.'
          description: The errors of the calls say why.

      - alert: QuorateMemberCommunicationSlow
        expr: histogram_quantile(0.99, rate(quorate_raft_peer_round_trip_time_seconds_bucket[5m])) > 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.to }} of {{ $labels.job }} answers heartbeats after {{ $value | humanizeDuration }}.'
          description: Look at the network, and at how busy both processes are.

      - alert: QuorateHighFsyncDurations
        expr: histogram_quantile(0.99, rate(quorate_raft_wal_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.job }} takes {{ $value | humanizeDuration }} for a write.
          description: Give the journal a disk that nothing else keeps busy.

      - alert: QuorateHighFsyncDurations
        expr: histogram_quantile(0.99, rate(quorate_raft_wal_fsync_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.job }} takes {{ $value | humanizeDuration }} for a write.
          description: Give the journal a disk that nothing else keeps busy.

      - alert: QuorateSnapshotsFail
        expr: quorate_raft_snapshot_failing == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} cannot take snapshots, so its log grows.'
          description: Its status().snapshotFailure says why.

      - alert: QuorateNearlyFull
        expr: max by (job, resource) (quorate_capacity_nearly_full) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} is running out of {{ $labels.resource }} capacity.'
          description: Delete data or raise the limit before work is refused. quorate cluster status names the member and the remedy.

      - alert: QuorateStoreNearlyFull
        expr: max by (job) (quorate_store_bytes / quorate_store_max_bytes) >= 0.8 unless on (job) quorate_capacity_nearly_full == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The store of {{ $labels.job }} is {{ $value | humanizePercentage }} full.
          description: At its limit it refuses writes. Delete keys, or raise maxBytes and the heap on all members.

      - alert: QuorateStoreNearlyFull
        expr: max by (job) (quorate_store_bytes / quorate_store_max_bytes) >= 0.95
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The store of {{ $labels.job }} is {{ $value | humanizePercentage }} full.
          description: At its limit it refuses writes. Delete keys, or raise maxBytes and the heap on all members.

      - alert: QuorateMetricsMissing
        expr: quorate_metrics_missing_series > 0 or increase(quorate_metrics_errors_total[15m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} does not show all its metrics.'
          description: Raise maxSeries, or look at what onError of its Metrics is told.

  # Each process with jobMetrics reports the same queues, so these take the maximum.
  - name: quorate-jobs
    rules:
      - alert: QuorateJobsDead
        expr: (max by (job, queue) (quorate_jobs_failed) or max by (job, queue) (quorate_jobs{state="dead"})) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The queue {{ $labels.queue }} of {{ $labels.job }} has {{ $value }} dead jobs.
          description: quorate jobs list QUEUE --state dead shows their errors. Retry or remove them.

      - alert: QuorateJobsWaitTooLong
        expr: max by (job, queue) (quorate_jobs_oldest_seconds unless quorate_jobs_paused == 1) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A job in the queue {{ $labels.queue }} of {{ $labels.job }} has waited for {{ $value | humanizeDuration }}.
          description: No worker runs, or they are too slow. Start workers, or raise their concurrency or the limits of the queue.

      - alert: QuorateJobsNoWorker
        expr: max by (job, queue) (quorate_jobs_unattended_seconds) > 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The queue {{ $labels.queue }} of {{ $labels.job }} has had no worker for {{ $value | humanizeDuration }}.
          description: Jobs are due, and none starts. Start a worker, or check that it reaches the engine.

      - alert: QuorateJobsKeyBlocked
        expr: max by (job, queue) (quorate_jobs_blocked_seconds unless quorate_jobs_paused == 1) > 60
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A job in the queue {{ $labels.queue }} of {{ $labels.job }} has waited {{ $value | humanizeDuration }} for its key.
          description: quorate jobs check names the key, and quorate jobs list QUEUE --key KEY shows the job that holds it.

      - alert: QuorateJobsFailing
        expr: max by (job, queue) (max_over_time(quorate_jobs_failing[2m]) unless quorate_jobs_paused == 1) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Jobs in the queue {{ $labels.queue }} of {{ $labels.job }} keep failing.
          description: quorate jobs check names a job and its error.

      - alert: QuorateJobsStarved
        expr: max by (job, queue) (max_over_time(quorate_jobs_starved_seconds[2m]) unless quorate_jobs_paused == 1) > 1800
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A job in the queue {{ $labels.queue }} of {{ $labels.job }} has been postponed for {{ $value | humanizeDuration }}.
          description: quorate jobs check names the job and the cause.

      - alert: QuorateJobsScheduleOverdue
        expr: max by (job, queue) (quorate_jobs_schedule_overdue_seconds) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A schedule of the queue {{ $labels.queue }} of {{ $labels.job }} is overdue by {{ $value | humanizeDuration }}.
          description: quorate jobs check names it. Start a process that runs it, or unschedule it.

      - alert: QuorateJobsNotCounted
        expr: quorate_jobs_up == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} cannot count its jobs.'
          description: Their engine does not answer, or is too slow. onError of jobMetrics gets the reason.

  # Each process with streamMetrics reports the same groups, so these take the maximum.
  - name: quorate-streams
    rules:
      - alert: QuorateStreamLagGrows
        expr: |
          max by (job, stream, group) (
            quorate_stream_group_lag > 1000 and deriv(quorate_stream_group_lag[10m]) > 0 unless quorate_stream_group_paused == 1
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The group {{ $labels.group }} of the stream {{ $labels.stream }} falls further behind.
          description: Its consumers are too slow. Start more, or raise their concurrency.

      - alert: QuorateStreamGroupStalled
        expr: |
          max by (job, stream, group) (
            quorate_stream_group_lag > 0 and changes(quorate_stream_group_offset[5m]) == 0 unless quorate_stream_group_paused == 1
          )
            or max by (job, stream, group) (quorate_consumer_stalled_seconds > 300)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The group {{ $labels.group }} of the stream {{ $labels.stream }} has records and does not move on.
          description: No consumer runs, or a handler hangs or keeps failing. quorate stream groups STREAM GROUP shows where.

      - alert: QuorateStreamGroupStuck
        expr: max by (job, stream, group) (quorate_stream_group_stuck > 0 unless quorate_stream_group_paused == 1)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The group {{ $labels.group }} of the stream {{ $labels.stream }} keeps failing on a record.
          description: quorate stream check shows the record and its error. Fix the handler, or run quorate stream skip.

      - alert: QuorateStreamGroupTrimmed
        expr: max by (job, stream, group) (quorate_stream_group_trimmed) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The group {{ $labels.group }} of the stream {{ $labels.stream }} has lost records to retention.
          description: Move it on with quorate stream seek STREAM GROUP start, and raise maxBytes or maxAgeMs.

      - alert: QuorateStreamDeadLetters
        expr: max by (job, stream, group) (quorate_stream_group_dead) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The group {{ $labels.group }} of the stream {{ $labels.stream }} has {{ $value }} dead letters.
          description: quorate stream dead STREAM GROUP shows their errors. Replay or drop them.

      - alert: QuorateStreamsNotCounted
        expr: quorate_streams_up == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} cannot count its streams.'
          description: Their engine does not answer, or is too slow. onError of streamMetrics gets the reason.

  - name: quorate-transactions
    rules:
      - alert: QuorateTransactionsStuck
        expr: max by (job, name) (quorate_transactions_stuck) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The saga {{ $labels.name }} has {{ $value }} transactions that need attention.
          description: quorate transactions --stuck shows why. Remove the cause, or finish them by hand and settle them.

      - alert: QuorateTransactionsOverdue
        expr: max by (job, name) (quorate_transactions_overdue_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The saga {{ $labels.name }} waits for a coordinator.
          description: Start a coordinator that defines it, or raise maxRunning.

      - alert: QuorateTransactionsNotCounted
        expr: quorate_transactions_counted == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A process of {{ $labels.job }} cannot count its transactions.
          description: Their store does not answer, or is too slow. The inspection page shows the reason.
