# promtool test rules: each alert fires when it should, and not a step earlier.
rule_files: [../../../docs/operations/alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: '1x60' }
      - { series: 'up{job="shop", instance="b"}', values: '1x9 0x50' }
      - { series: 'up{job="shop", instance="c"}', values: '1x19 0x40' }
      - { series: 'up{job="other", instance="x"}', values: '0x60' }
      - { series: 'quorate_raft_members{job="shop", instance="a", role="voter"}', values: '3x60' }
      - { series: 'quorate_raft_has_leader{job="shop", instance="a"}', values: '1x19 0x40' }
      - { series: 'quorate_raft_failed{job="shop", instance="b"}', values: '0x9 1x50' }
      - { series: 'quorate_raft_snapshot_failing{job="shop", instance="a"}', values: '0x9 1x50' }
      - { series: 'quorate_metrics_missing_series{job="shop", instance="a"}', values: '0x9 5x50' }
    alert_rule_test:
      - { alertname: QuorateInsufficientMembers, eval_time: 22m }
      - alertname: QuorateInsufficientMembers
        eval_time: 24m
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations:
              summary: Only 1 members of shop are up, which is no majority.
              description: Nothing can be written. Start the members that are down.
      - { alertname: QuorateNoLeader, eval_time: 20m }
      - alertname: QuorateNoLeader
        eval_time: 22m
        exp_alerts:
          - exp_labels: { job: shop, instance: a, severity: critical }
            exp_annotations:
              summary: a of shop knows no leader.
              description: Nothing can be written there. Its status().problems says why.
      - { alertname: QuorateMembersDown, eval_time: 29m }
      - alertname: QuorateMembersDown
        eval_time: 31m
        exp_alerts:
          - exp_labels: { job: shop, instance: b, severity: warning }
            exp_annotations:
              summary: b of shop cannot be reached.
              description: Start it, or remove it from the members. The cluster survives fewer failures until then.
      - alertname: QuorateMemberFailed
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: shop, instance: b, severity: critical }
            exp_annotations:
              summary: b of shop is over, though its process runs.
              description: Its disk or its state machine failed. Its status().failed says why. Restart the process.
      - { alertname: QuorateSnapshotsFail, eval_time: 24m }
      - alertname: QuorateSnapshotsFail
        eval_time: 26m
        exp_alerts:
          - exp_labels: { job: shop, instance: a, severity: warning }
            exp_annotations:
              summary: a of shop cannot take snapshots, so its log grows.
              description: Its status().snapshotFailure says why.
      - alertname: QuorateMetricsMissing
        eval_time: 26m
        exp_alerts:
          - exp_labels: { job: shop, instance: a, severity: warning }
            exp_annotations:
              summary: a of shop does not show all its metrics.
              description: Raise maxSeries, or look at what onError of its Metrics is told.

  - name: all members are down
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: '1x9 0x30' }
      - { series: 'quorate_raft_members{job="shop", instance="a", role="voter"}', values: '1x9 _x30' }
    alert_rule_test:
      - alertname: QuorateInsufficientMembers
        eval_time: 30m
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations:
              summary: Only 0 members of shop are up, which is no majority.
              description: Nothing can be written. Start the members that are down.

  - name: all members are down for hours
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: '1x9 0x300' }
      - { series: 'quorate_raft_members{job="shop", instance="a", role="voter"}', values: '1x9 _x300' }
    alert_rule_test:
      - alertname: QuorateInsufficientMembers
        eval_time: 300m
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations:
              summary: Only 0 members of shop are up, which is no majority.
              description: Nothing can be written. Start the members that are down.
      - alertname: QuorateMembersDown
        eval_time: 300m
        exp_alerts:
          - exp_labels: { job: shop, instance: a, severity: warning }
            exp_annotations:
              summary: a of shop cannot be reached.
              description: Start it, or remove it from the members. The cluster survives fewer failures until then.

  - name: all members vanish from service discovery
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: '1x9 stale' }
      - { series: 'up{job="other", instance="x"}', values: '1x9 stale' }
      - { series: 'quorate_raft_members{job="shop", instance="a", role="voter"}', values: '1x9 stale' }
    alert_rule_test:
      - { alertname: QuorateInsufficientMembers, eval_time: 12m }
      - alertname: QuorateInsufficientMembers
        eval_time: 300m
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations:
              summary: Only 0 members of shop are up, which is no majority.
              description: Nothing can be written. Start the members that are down.

  - name: one of three members is down after two others were removed
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: '1x60' }
      - { series: 'up{job="shop", instance="b"}', values: '1x60' }
      - { series: 'up{job="shop", instance="c"}', values: '1x19 0x40' }
      - { series: 'quorate_raft_members{job="shop", instance="a", role="voter"}', values: '5x9 3x50' }
      - { series: 'quorate_raft_members{job="shop", instance="d", role="voter"}', values: '5x9 stale' }
    alert_rule_test:
      - { alertname: QuorateInsufficientMembers, eval_time: 40m }

  - name: a store fills, and the member with the lowest limit counts
    interval: 1m
    input_series:
      - { series: 'quorate_store_bytes{job="shop", instance="a"}', values: '799x9 800x9 950x9' }
      - { series: 'quorate_store_bytes{job="shop", instance="b"}', values: '799x9 800x9 950x9' }
      - { series: 'quorate_store_max_bytes{job="shop", instance="a"}', values: '1000x29' }
      - { series: 'quorate_store_max_bytes{job="shop", instance="b"}', values: '4000x29' }
    alert_rule_test:
      - { alertname: QuorateStoreNearlyFull, eval_time: 14m }
      - alertname: QuorateStoreNearlyFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: The store of shop is 80% full.
              description: At its limit it refuses writes. Delete keys, or raise maxBytes and the heap on all members.
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 21m
        exp_samples: [{ labels: '{alertname="QuorateStoreNearlyFull"}', value: 1 }]

  - name: one member's disk fills
    interval: 1m
    input_series:
      - { series: 'quorate_capacity_nearly_full{job="shop", instance="a", resource="disk"}', values: '0x19' }
      - { series: 'quorate_capacity_nearly_full{job="shop", instance="b", resource="disk"}', values: '0x9 1x9' }
    alert_rule_test:
      - { alertname: QuorateNearlyFull, eval_time: 14m }
      - alertname: QuorateNearlyFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: shop, resource: disk, severity: warning }
            exp_annotations:
              summary: shop is running out of disk capacity.
              description: Delete data or raise the limit before work is refused. quorate cluster status names the member and the remedy.

  - name: rates
    interval: 1m
    input_series:
      - { series: 'quorate_raft_leader_changes_seen_total{job="shop", instance="a"}', values: '1+1x60' }
      - { series: 'quorate_raft_leader_changes_seen_total{job="calm", instance="a"}', values: '1x30 2x30' }
      - { series: 'quorate_raft_proposals_failed_total{job="shop", instance="a"}', values: '0+360x60' }
      - { series: 'quorate_raft_proposals_failed_total{job="calm", instance="a"}', values: '0+240x60' }
      - { series: 'quorate_raft_peer_sent_failures_total{job="shop", instance="a", to="b"}', values: '0+60x60' }
      - {
          series: 'quorate_raft_wal_fsync_duration_seconds_bucket{job="shop", instance="a", le="0.512"}',
          values: '0x60',
        }
      - {
          series: 'quorate_raft_wal_fsync_duration_seconds_bucket{job="shop", instance="a", le="1.024"}',
          values: '0+60x60',
        }
      - {
          series: 'quorate_raft_wal_fsync_duration_seconds_bucket{job="shop", instance="a", le="+Inf"}',
          values: '0+60x60',
        }
      - {
          series: 'quorate_raft_peer_round_trip_time_seconds_bucket{job="shop", instance="a", to="b", le="0.1"}',
          values: '0x60',
        }
      - {
          series: 'quorate_raft_peer_round_trip_time_seconds_bucket{job="shop", instance="a", to="b", le="0.2"}',
          values: '0+60x60',
        }
      - {
          series: 'quorate_raft_peer_round_trip_time_seconds_bucket{job="shop", instance="a", to="b", le="+Inf"}',
          values: '0+60x60',
        }
    promql_expr_test:
      - expr: count by (alertname, job, severity) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="QuorateHighNumberOfLeaderChanges", job="shop", severity="warning"}', value: 1 }
          - { labels: '{alertname="QuorateHighNumberOfFailedProposals", job="shop", severity="warning"}', value: 1 }
          - { labels: '{alertname="QuorateMembersDown", job="shop", severity="warning"}', value: 1 }
          - { labels: '{alertname="QuorateHighFsyncDurations", job="shop", severity="critical"}', value: 1 }
          - { labels: '{alertname="QuorateHighFsyncDurations", job="shop", severity="warning"}', value: 1 }
          - { labels: '{alertname="QuorateMemberCommunicationSlow", job="shop", severity="warning"}', value: 1 }

  # Two processes report the same queues. A paused queue may grow old.
  - interval: 1m
    input_series:
      - { series: 'quorate_jobs{job="shop", instance="a", queue="mail", state="dead"}', values: '0x9 2x50' }
      - { series: 'quorate_jobs{job="shop", instance="b", queue="mail", state="dead"}', values: '0x9 2x50' }
      - { series: 'quorate_jobs{job="shop", instance="b", queue="reminders", state="dead"}', values: '0x9 2x50' }
      - { series: 'quorate_jobs_failed{job="shop", instance="b", queue="reminders"}', values: '0x60' }
      - { series: 'quorate_jobs{job="shop", instance="a", queue="images", state="waiting"}', values: '9x60' }
      - { series: 'quorate_jobs_oldest_seconds{job="shop", instance="a", queue="mail"}', values: '0+60x60' }
      - { series: 'quorate_jobs_paused{job="shop", instance="a", queue="mail"}', values: '0x60' }
      - { series: 'quorate_jobs_oldest_seconds{job="shop", instance="a", queue="images"}', values: '0+60x60' }
      - { series: 'quorate_jobs_paused{job="shop", instance="a", queue="images"}', values: '1x60' }
      - { series: 'quorate_jobs_unattended_seconds{job="shop", instance="a", queue="mail"}', values: '0+60x60' }
      - { series: 'quorate_jobs_blocked_seconds{job="shop", instance="a", queue="mail"}', values: '0+60x60' }
      - { series: 'quorate_jobs_blocked_seconds{job="shop", instance="a", queue="images"}', values: '0+60x60' }
      - { series: 'quorate_jobs_failing{job="shop", instance="a", queue="mail"}', values: '1x60' }
      - { series: 'quorate_jobs_starved_seconds{job="shop", instance="a", queue="mail"}', values: '0+60x60' }
      - { series: 'quorate_jobs_schedule_overdue_seconds{job="shop", instance="a", queue="mail"}', values: '0+60x60' }
      - { series: 'quorate_jobs_up{job="shop", instance="b"}', values: '1x19 0x40' }
    alert_rule_test:
      - { alertname: QuorateJobsDead, eval_time: 14m }
      - alertname: QuorateJobsDead
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: shop, queue: mail, severity: warning }
            exp_annotations:
              summary: The queue mail of shop has 2 dead jobs.
              description: quorate jobs list QUEUE --state dead shows their errors. Retry or remove them.
      - { alertname: QuorateJobsWaitTooLong, eval_time: 15m }
      - alertname: QuorateJobsWaitTooLong
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: shop, queue: mail, severity: warning }
            exp_annotations:
              summary: A job in the queue mail of shop has waited for 16m 0s.
              description: No worker runs, or they are too slow. Start workers, or raise their concurrency or the limits of the queue.
      - { alertname: QuorateJobsNoWorker, eval_time: 5m }
      - alertname: QuorateJobsNoWorker
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: shop, queue: mail, severity: warning }
            exp_annotations:
              summary: The queue mail of shop has had no worker for 6m 0s.
              description: Jobs are due, and none starts. Start a worker, or check that it reaches the engine.
      - { alertname: QuorateJobsKeyBlocked, eval_time: 11m }
      - alertname: QuorateJobsKeyBlocked
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: shop, queue: mail, severity: warning }
            exp_annotations:
              summary: A job in the queue mail of shop has waited 12m 0s for its key.
              description: quorate jobs check names the key, and quorate jobs list QUEUE --key KEY shows the job that holds it.
      - { alertname: QuorateJobsFailing, eval_time: 4m }
      - alertname: QuorateJobsFailing
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: shop, queue: mail, severity: warning }
            exp_annotations:
              summary: Jobs in the queue mail of shop keep failing.
              description: quorate jobs check names a job and its error.
      - { alertname: QuorateJobsStarved, eval_time: 35m }
      - alertname: QuorateJobsStarved
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: shop, queue: mail, severity: warning }
            exp_annotations:
              summary: A job in the queue mail of shop has been postponed for 36m 0s.
              description: quorate jobs check names the job and the cause.
      - { alertname: QuorateJobsScheduleOverdue, eval_time: 5m }
      - alertname: QuorateJobsScheduleOverdue
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: shop, queue: mail, severity: warning }
            exp_annotations:
              summary: A schedule of the queue mail of shop is overdue by 6m 0s.
              description: quorate jobs check names it. Start a process that runs it, or unschedule it.
      - { alertname: QuorateJobsNotCounted, eval_time: 24m }
      - alertname: QuorateJobsNotCounted
        eval_time: 25m
        exp_alerts:
          - exp_labels: { job: shop, instance: b, severity: warning }
            exp_annotations:
              summary: b of shop cannot count its jobs.
              description: Their engine does not answer, or is too slow. onError of jobMetrics gets the reason.

  - name: a group stays stuck on a record, while another recovers and a third is paused
    interval: 1m
    input_series:
      - { series: 'quorate_stream_group_stuck{job="shop", stream="s", group="stuck"}', values: '1x10' }
      - { series: 'quorate_stream_group_stuck{job="shop", stream="s", group="recovered"}', values: '1 1 stale' }
      - { series: 'quorate_stream_group_stuck{job="shop", stream="s", group="paused"}', values: '1x10' }
      - { series: 'quorate_stream_group_paused{job="shop", stream="s", group="paused"}', values: '1x10' }
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="QuorateStreamGroupStuck", group="stuck"}', value: 1 }

  - name: groups of a stream fall behind, stall and lose records, while others are paused or idle
    interval: 1m
    input_series:
      - { series: 'quorate_stream_group_lag{job="shop", stream="s", group="slow"}', values: '1000+100x40' }
      - { series: 'quorate_stream_group_offset{job="shop", stream="s", group="slow"}', values: '0+10x40' }
      - { series: 'quorate_stream_group_lag{job="shop", stream="s", group="stuck"}', values: '5x40' }
      - { series: 'quorate_stream_group_offset{job="shop", stream="s", group="stuck"}', values: '7x40' }
      - { series: 'quorate_stream_group_lag{job="shop", stream="s", group="paused"}', values: '1000+100x40' }
      - { series: 'quorate_stream_group_offset{job="shop", stream="s", group="paused"}', values: '7x40' }
      - { series: 'quorate_stream_group_paused{job="shop", stream="s", group="paused"}', values: '1x40' }
      - { series: 'quorate_stream_group_lag{job="shop", stream="s", group="idle"}', values: '0x40' }
      - { series: 'quorate_stream_group_offset{job="shop", stream="s", group="idle"}', values: '7x40' }
      - { series: 'quorate_stream_group_trimmed{job="shop", stream="s", group="stuck"}', values: '1x40' }
      - { series: 'quorate_stream_group_dead{job="shop", stream="s", group="slow"}', values: '2x40' }
      - { series: 'quorate_consumer_stalled_seconds{job="shop", stream="s", group="hung"}', values: '0+60x40' }
      - { series: 'quorate_streams_up{job="shop", instance="a"}', values: '0x40' }
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="QuorateStreamLagGrows", group="slow"}', value: 1 }
          - { labels: '{alertname="QuorateStreamGroupStalled", group="stuck"}', value: 1 }
          - { labels: '{alertname="QuorateStreamGroupStalled", group="hung"}', value: 1 }
          - { labels: '{alertname="QuorateStreamGroupTrimmed", group="stuck"}', value: 1 }
          - { labels: '{alertname="QuorateStreamDeadLetters", group="slow"}', value: 1 }
          - { labels: '{alertname="QuorateStreamsNotCounted"}', value: 1 }

  - interval: 1m
    input_series:
      - { series: 'quorate_transactions_stuck{job="shop", name="order"}', values: '0x9 2x20' }
      - { series: 'quorate_transactions_overdue_seconds{job="shop", name="order"}', values: '0x9 61x20' }
      - { series: 'quorate_transactions_counted{job="shop", instance="a"}', values: '1x9 0x20' }
    alert_rule_test:
      - { alertname: QuorateTransactionsStuck, eval_time: 14m }
      - alertname: QuorateTransactionsStuck
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: shop, name: order, severity: warning }
            exp_annotations:
              summary: The saga order has 2 transactions that need attention.
              description: quorate transactions --stuck shows why. Remove the cause, or finish them by hand and settle them.
      - { alertname: QuorateTransactionsOverdue, eval_time: 14m }
      - alertname: QuorateTransactionsOverdue
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: shop, name: order, severity: warning }
            exp_annotations:
              summary: The saga order waits for a coordinator.
              description: Start a coordinator that defines it, or raise maxRunning.
      - { alertname: QuorateTransactionsNotCounted, eval_time: 14m }
      - alertname: QuorateTransactionsNotCounted
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: shop, instance: a, severity: warning }
            exp_annotations:
              summary: A process of shop cannot count its transactions.
              description: Their store does not answer, or is too slow. The inspection page shows the reason.
