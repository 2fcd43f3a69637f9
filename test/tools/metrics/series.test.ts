import { expect, it } from 'vitest';
import {
  breakerMetrics,
  cacheMetrics,
  commitMetrics,
  jobMetrics,
  limitMetrics,
  membershipMetrics,
  primaryBackupMetrics,
  raftMetrics,
  replicaRouterMetrics,
  serverMetrics,
  sessionMetrics,
  storeMetrics,
  transactionMetrics,
  transportMetrics,
  workerMetrics,
} from '../../../src/entries/metrics.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { valuesOf } from './values.ts';

/** Mocks a component with this status. Tests use distinct numbers, to catch a metric that reads the wrong field. */
const partWith = (status: object) => ({ status: () => status, contents: () => status, members: () => [] }) as never;

it('raftMetrics maps each status field to the right series', () => {
  const status = {
    id: 'a',
    leader: null,
    members: ['b', 'c', 'd'],
    learners: ['a'],
    failed: 'disk',
    snapshotFailure: null,
    problems: [{}, {}],
    lastIndex: 90,
    commitIndex: 80,
    appliedIndex: 70,
    snapshotIndex: 25,
    queues: { logBytes: 4, proposals: 5, reads: 6 },
    metrics: { leaderChanges: 7, failedProposals: 8, roundTripSeconds: {} },
    peers: [
      { id: 'b', lag: 9 },
      { id: 'c', lag: 10 },
    ],
    malformed: 11,
    droppedMessages: 12,
  };
  expect(valuesOf(raftMetrics(partWith(status)))).toMatchObject({
    quorate_raft_has_leader: 0,
    quorate_raft_is_leader: 0,
    quorate_raft_is_learner: 1,
    quorate_raft_failed: 1,
    quorate_raft_snapshot_failing: 0,
    quorate_raft_problems: 2,
    'quorate_raft_members{role="voter"}': 3,
    'quorate_raft_members{role="learner"}': 1,
    quorate_raft_proposals_committed_total: 80,
    quorate_raft_proposals_applied_total: 70,
    quorate_raft_log_entries: 65,
    quorate_raft_log_memory_bytes: 4,
    quorate_raft_proposals_pending: 5,
    quorate_raft_reads_pending: 6,
    quorate_raft_leader_changes_seen_total: 7,
    quorate_raft_proposals_failed_total: 8,
    'quorate_raft_peer_lag_entries{to="b"}': 9,
    'quorate_raft_peer_lag_entries{to="c"}': 10,
    quorate_raft_malformed_messages_total: 11,
    quorate_raft_dropped_messages_total: 12,
  });
  expect(valuesOf(raftMetrics(partWith({ ...status, failed: null, snapshotFailure: 'full' })))).toMatchObject({
    quorate_raft_failed: 0,
    quorate_raft_snapshot_failing: 1,
  });
});

it('storeMetrics maps each status field to the right series', () => {
  const status = { keys: 1, bytes: 2, maxBytes: 3, revision: 4, leases: 5, leasedKeys: 6, watches: 7 };
  expect(valuesOf(storeMetrics(partWith(status)))).toMatchObject({
    quorate_store_keys: 1,
    quorate_store_bytes: 2,
    quorate_store_max_bytes: 3,
    quorate_store_writes_total: 4,
    quorate_store_leases: 5,
    quorate_store_leased_keys: 6,
    quorate_store_watches: 7,
  });
});

it('sessionMetrics maps each status field to the right series', () => {
  const status = { sessions: { sessions: 1, results: 2, limits: { maxSessions: 3 } } };
  expect(valuesOf(sessionMetrics(partWith(status)))).toMatchObject({
    quorate_sessions: 1,
    quorate_session_results: 2,
    quorate_sessions_max: 3,
  });
});

it('transportMetrics maps each status field to the right series', () => {
  const status = {
    peers: [
      { id: 'b', connected: false, sent: 1, sentBytes: 2, dropped: 3, received: 4, receivedBytes: 5, queuedBytes: 6 },
    ],
    refused: { cluster: 7, secret: 8 },
  };
  expect(valuesOf(transportMetrics(partWith(status)))).toMatchObject({
    'quorate_transport_peer_connected{to="b"}': 0,
    'quorate_transport_peer_sent_total{to="b"}': 1,
    'quorate_transport_peer_sent_bytes_total{to="b"}': 2,
    'quorate_transport_peer_sent_failures_total{to="b"}': 3,
    'quorate_transport_peer_received_total{from="b"}': 4,
    'quorate_transport_peer_received_bytes_total{from="b"}': 5,
    'quorate_transport_peer_queued_bytes{to="b"}': 6,
    'quorate_transport_refused_total{reason="cluster"}': 7,
    'quorate_transport_refused_total{reason="secret"}': 8,
  });
});

it('membershipMetrics maps each status field to the right series', () => {
  const status = {
    slowness: 1,
    queuedNews: 2,
    accused: 3,
    refuted: 4,
    pauses: 5,
    refused: 6,
    dropped: 7,
    malformed: 8,
  };
  expect(valuesOf(membershipMetrics(partWith(status)))).toMatchObject({
    quorate_memberlist_health_score: 1,
    quorate_memberlist_queue_broadcasts: 2,
    quorate_memberlist_suspect_total: 3,
    quorate_memberlist_refuted_total: 4,
    quorate_memberlist_pauses_total: 5,
    quorate_memberlist_refused_total: 6,
    quorate_memberlist_dropped_messages_total: 7,
    quorate_memberlist_malformed_messages_total: 8,
  });
});

it('primaryBackupMetrics maps each status field to the right series', () => {
  const status = { id: 'a', inSync: ['b', 'c', 'd'], copies: 2 };
  expect(valuesOf(primaryBackupMetrics(partWith(status)))).toMatchObject({
    quorate_primary_backup_in_sync_members: 3,
    quorate_primary_backup_is_in_sync: 0,
    quorate_primary_backup_copies: 2,
  });
});

it('serverMetrics maps each status field to the right series', () => {
  const status = [{ url: 'a', state: 'ejected', weight: 2, inFlight: 3, requests: 5, failures: 4 }];
  expect(valuesOf(serverMetrics(partWith(status)))).toMatchObject({
    'quorate_server_state{server="a",state="up"}': 0,
    'quorate_server_state{server="a",state="ejected"}': 1,
    'quorate_server_weight{server="a"}': 2,
    'quorate_server_requests_running{server="a"}': 3,
    'quorate_server_requests_total{server="a"}': 5,
    'quorate_server_failures_total{server="a"}': 4,
  });
});

it('limitMetrics maps each status field to the right series', () => {
  const status = { passed: 1, refused: 2, timedOut: 3, limit: 4, inFlight: 5, queued: 6, keys: 7 };
  expect(valuesOf(limitMetrics(partWith(status)))).toMatchObject({
    quorate_limit_allowed_total: 1,
    quorate_limit_refused_total: 2,
    quorate_limit_timed_out_total: 3,
    quorate_limit_max_running: 4,
    quorate_limit_running: 5,
    quorate_limit_queued: 6,
    quorate_limit_keys: 7,
  });
});

it('breakerMetrics maps each status field to the right series', () => {
  const status = { state: 'half-open', calls: 4, failures: 3, refused: 2 };
  expect(valuesOf(breakerMetrics(partWith(status)))).toMatchObject({
    'quorate_breaker_state{state="closed"}': 0,
    'quorate_breaker_state{state="half-open"}': 1,
    quorate_breaker_calls: 4,
    quorate_breaker_failures: 3,
    quorate_breaker_refused_total: 2,
  });
});

it('cacheMetrics maps each status field to the right series', () => {
  const status = {
    entries: 1,
    bytes: 2,
    hits: 3,
    staleHits: 4,
    misses: 5,
    staleOnError: 6,
    evictions: 7,
    loading: 8,
    loads: 9,
    failedLoads: 10,
  };
  expect(valuesOf(cacheMetrics(partWith(status)))).toMatchObject({
    quorate_cache_entries: 1,
    quorate_cache_bytes: 2,
    quorate_cache_hits_total: 3,
    quorate_cache_stale_hits_total: 4,
    quorate_cache_misses_total: 5,
    quorate_cache_stale_on_error_total: 6,
    quorate_cache_evictions_total: 7,
    quorate_cache_loads_running: 8,
    quorate_cache_loads_total: 9,
    quorate_cache_failed_loads_total: 10,
  });
});

it('transactionMetrics maps each status field to the right series', () => {
  const status = { running: 4, waiting: 3, missing: ['a', 'b'], storeProblem: 'away' };
  expect(valuesOf(transactionMetrics(partWith(status)))).toMatchObject({
    quorate_transactions_running: 4,
    quorate_transactions_waiting: 3,
    quorate_transactions_missing: 2,
    quorate_transactions_store_up: 0,
  });
  expect(valuesOf(transactionMetrics(partWith({ ...status, storeProblem: null })))).toMatchObject({
    quorate_transactions_store_up: 1,
  });
});

it('commitMetrics maps each status field to the right series', () => {
  const status = { coordinating: 3, inDoubt: [{}, {}] };
  expect(valuesOf(commitMetrics(partWith(status)))).toMatchObject({
    quorate_commit_coordinating: 3,
    quorate_commit_in_doubt: 2,
  });
});

it('replicaRouterMetrics maps each status field to the right series', () => {
  const status = {
    servers: [{ name: 'b', role: 'replica', lagMs: 1250 }],
    reads: { replica: 2, fallback: 3 },
    waiting: 4,
    failovers: 5,
  };
  expect(valuesOf(replicaRouterMetrics(partWith(status)))).toMatchObject({
    'quorate_replicas_lag_seconds{server="b"}': 1.25,
    'quorate_replicas_reads_total{route="replica"}': 2,
    'quorate_replicas_reads_total{route="fallback"}': 3,
    quorate_replicas_waiting: 4,
    quorate_replicas_failovers_total: 5,
  });
});

it('jobMetrics maps each queue count to the right series', () => {
  const { metrics } = jobMetrics({ engine: {} as never }, { clock: new VirtualClock(), onError() {} });
  const queue = { name: 'a', waiting: 7, running: 2, done: 3, dead: 4, delayed: 5, oldestMs: 1250, isPaused: true };
  expect(valuesOf({ metrics, read: () => ({ queues: [queue], ageMs: 0 }) })).toMatchObject({
    'quorate_jobs{queue="a",state="waiting"}': 7,
    'quorate_jobs{queue="a",state="running"}': 2,
    'quorate_jobs{queue="a",state="done"}': 3,
    'quorate_jobs{queue="a",state="dead"}': 4,
    'quorate_jobs_delayed{queue="a"}': 5,
    'quorate_jobs_oldest_seconds{queue="a"}': 1.25,
    'quorate_jobs_paused{queue="a"}': 1,
  });
});

it('workerMetrics maps each status field to the right series', () => {
  const took = (sum: number) => ({ limits: [], within: [], count: 1, sum });
  const status = () => ({ running: 1, done: 2, retried: 3, dead: 4, lost: 5 });
  const durations = () => ({ waitSeconds: took(6), runSeconds: took(7) });
  expect(valuesOf(workerMetrics({ status, durations } as never))).toMatchObject({
    quorate_worker_running: 1,
    'quorate_worker_attempts_total{outcome="done"}': 2,
    'quorate_worker_attempts_total{outcome="retried"}': 3,
    'quorate_worker_attempts_total{outcome="dead"}': 4,
    'quorate_worker_attempts_total{outcome="lost"}': 5,
    quorate_worker_wait_duration_seconds_sum: 6,
    quorate_worker_run_duration_seconds_sum: 7,
  });
});

it('jobMetrics exports only `quorate_jobs_up 0` while the engine is unavailable', () => {
  const values = valuesOf(jobMetrics({ engine: {} as never }, { clock: new VirtualClock(), onError() {} }));
  expect(Object.entries(values).filter(([name]) => name.startsWith('quorate_jobs'))).toEqual([['quorate_jobs_up', 0]]);
});
