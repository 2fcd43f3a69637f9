import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { ConnectionLimits, HealthGate } from '../../../src/entries/balancer/layers.ts';
import { Cache } from '../../../src/entries/cache.ts';
import { Mutex } from '../../../src/entries/coordination.ts';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { balancedFetch } from '../../../src/entries/http.ts';
import {
  balancerMetrics,
  breakerMetrics,
  cacheMetrics,
  heartbeatMetrics,
  limitMetrics,
  membershipMetrics,
  raftMetrics,
  rpcMetrics,
  serverMetrics,
  sessionMetrics,
  storeMetrics,
} from '../../../src/entries/metrics.ts';
import { CircuitBreaker, ConcurrencyLimiter, RateLimiter } from '../../../src/entries/resilience.ts';
import { callMetrics, type CallContext } from '../../../src/entries/rpc.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { groupOf } from '../../replication/membership/members.ts';
import { ids, StoreCluster } from '../../services/coordination/embedded/store-cluster.ts';
import { catalog } from './catalog.ts';
import { valuesOf, type Values } from './values.ts';

/** Sums the series whose names start with `prefix`. */
function sumOf(values: Values, prefix: string): number {
  return Object.entries(values).reduce((sum, [series, value]) => sum + (series.startsWith(prefix) ? value : 0), 0);
}

describe('raftMetrics', () => {
  it('reports leadership on every member, and peer lag on the leader', async () => {
    const cluster = await StoreCluster.start();
    const leader = cluster.leader!;
    await cluster.settled(cluster.members.get(leader)!.put('a', '1'));
    await cluster.clock.run(2000);
    for (const id of ids) {
      const values = valuesOf(raftMetrics(cluster.members.get(id)!));
      expect(values).toMatchObject({
        quorate_raft_has_leader: 1,
        quorate_raft_is_leader: id === leader ? 1 : 0,
        quorate_raft_leader_changes_seen_total: 1,
        'quorate_raft_members{role="voter"}': 3,
        quorate_raft_problems: 0,
      });
      expect(values['quorate_raft_proposals_applied_total']).toBe(values['quorate_raft_proposals_committed_total']);
      const others = ids.filter((other) => other !== leader);
      for (const to of id === leader ? others : []) {
        expect(values[`quorate_raft_peer_lag_entries{to="${to}"}`]).toBe(0);
        expect(values[`quorate_raft_peer_round_trip_time_seconds_count{to="${to}"}`]).toBeGreaterThan(10);
        expect(values[`quorate_raft_peer_sent_total{to="${to}"}`]).toBeGreaterThan(10);
      }
    }
  });

  it('counts a proposal rejected by a follower as failed', async () => {
    const cluster = await StoreCluster.start();
    const follower = cluster.members.get(ids.find((id) => id !== cluster.leader)!)!.node;
    const failed = valuesOf(raftMetrics(follower))['quorate_raft_proposals_failed_total']!;
    await cluster.rejection(follower.propose(new Uint8Array(3)));
    expect(valuesOf(raftMetrics(follower))).toMatchObject({ quorate_raft_proposals_failed_total: failed + 1 });
  });

  it('measures the heartbeat round-trip time to each peer', async () => {
    const cluster = await StoreCluster.start();
    await cluster.clock.run(500);
    const { roundTripSeconds } = cluster.members.get(cluster.leader!)!.node.status().metrics;
    expect(Object.keys(roundTripSeconds)).toHaveLength(2);
    for (const { sum, count } of Object.values(roundTripSeconds)) {
      expect(count).toBeGreaterThan(0);
      expect(sum).toBe(0); // the simulated network has no latency
    }
  });
});

it('storeMetrics and sessionMetrics report keys, leases and sessions', async () => {
  const cluster = await StoreCluster.start();
  const store = cluster.members.get(cluster.leader!)!;
  await cluster.settled(store.put('a', '1'));
  expect(valuesOf(storeMetrics(store))).toMatchObject({ quorate_store_keys: 1, quorate_store_leased_keys: 0 });
  const grant = await cluster.settled(new Mutex(store, 'job', { ttlMs: 5000 }).lock());
  expect(valuesOf(storeMetrics(store))).toMatchObject({
    quorate_store_keys: 2,
    quorate_store_leases: 1,
    quorate_store_leased_keys: 1,
  });
  expect(valuesOf(sessionMetrics(store))['quorate_sessions']).toBeGreaterThan(0);
  await cluster.settled(grant.release());
  expect(valuesOf(storeMetrics(store))).toMatchObject({ quorate_store_leased_keys: 0 });
});

it('membershipMetrics count members by state', async () => {
  const [a] = await groupOf('a', 'b', 'c');
  expect(valuesOf(membershipMetrics(a!))).toMatchObject({
    'quorate_memberlist_node_instances{node_state="alive"}': 3,
    'quorate_memberlist_node_instances{node_state="failed"}': 0,
    quorate_memberlist_health_score: 0,
  });
});

it('heartbeatMetrics counts peers by condition, and messages by their fate', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  await using a = new Heartbeats({ transport: network.transport('a'), gpid: '127.0.0.1:1:1:1', clock });
  await using b = new Heartbeats({ transport: network.transport('b'), gpid: '127.0.0.1:2:1:2', clock });
  for (const peer of ['b', 'c', 'd']) a.watch(peer);
  a.beatTo('c');
  b.beatTo('a');
  network.transport('e').channel('heartbeats').send('a', 'nonsense');
  await clock.run(12_500);
  const { sent, received } = a.status();
  expect(valuesOf(heartbeatMetrics(a))).toMatchObject({
    'quorate_heartbeat_peers{condition="trusted"}': 1,
    'quorate_heartbeat_peers{condition="suspected"}': 2,
    'quorate_heartbeat_peers{condition="stopped"}': 0,
    'quorate_heartbeat_ignored_total{reason="malformed"}': 1,
    quorate_heartbeat_failed: 0,
    quorate_heartbeat_sent_total: sent,
    quorate_heartbeat_dropped_total: sent,
    quorate_heartbeat_received_total: received,
  });
});

it('balancerMetrics reports the current servers of a strategy', () => {
  const balancer = new RoundRobin(['a', 'b', 'gone']);
  balancer.setAvailable('b', false);
  balancer.remove('gone');
  const values = valuesOf(balancerMetrics(balancer));
  expect(Object.keys(values).filter((series) => /gone|requests/.test(series))).toEqual([]);
  expect(values).toMatchObject({
    quorate_balancer_servers: 2,
    'quorate_balancer_server_available{server="a"}': 1,
    'quorate_balancer_server_available{server="b"}': 0,
    'quorate_balancer_server_weight{server="a"}': 1,
    'quorate_balancer_server_weight{server="b"}': 1,
  });
});

it('balancerMetrics reports a server as unavailable if a layer keeps it from the strategy', () => {
  const health = { isHealthy: (node: string) => node !== 'b', subscribe: () => () => {} };
  const gate = new HealthGate(new RoundRobin(), { source: health });
  for (const node of ['a', 'b', 'c']) gate.add(node);
  expect(valuesOf(balancerMetrics(gate))).toMatchObject({
    'quorate_balancer_server_available{server="a"}': 1,
    'quorate_balancer_server_available{server="b"}': 0,
  });
});

it('balancerMetrics reports the running and waiting requests of ConnectionLimits', async () => {
  const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1 });
  limits.add('a');
  const [first, second] = [limits.pick(), limits.acquire()];
  expect(valuesOf(balancerMetrics(limits))).toMatchObject({
    'quorate_balancer_requests_running{server="a"}': 1,
    quorate_balancer_requests_queued: 1,
  });
  first.done();
  (await second).done();
});

it('rpcMetrics reports calls, durations and errors by method', async () => {
  const clock = new VirtualClock();
  const calls = callMetrics({ clock });
  const call = { service: 'stock', method: 'reserve', metadata: {} } as CallContext;
  const fail = (): never => {
    throw new Error('none');
  };
  await calls(async () => void (await clock.run(20)))('', call);
  expect(() => calls(fail)('', call)).toThrow('none');
  expect(valuesOf(rpcMetrics(calls))).toMatchObject({
    'quorate_rpc_calls_running{method="stock/reserve"}': 0,
    'quorate_rpc_call_duration_seconds_bucket{method="stock/reserve",le="0.01"}': 1,
    'quorate_rpc_call_duration_seconds_bucket{method="stock/reserve",le="0.025"}': 2,
    'quorate_rpc_call_duration_seconds_count{method="stock/reserve"}': 2,
    'quorate_rpc_call_duration_seconds_sum{method="stock/reserve"}': 0.02,
    'quorate_rpc_call_errors_total{method="stock/reserve",code="internal"}': 1,
  });
});

it('serverMetrics reports the state of each server', async () => {
  await using balanced = balancedFetch({ servers: ['http://10.0.0.1'] });
  expect(valuesOf(serverMetrics(balanced))).toMatchObject({
    'quorate_server_state{server="http://10.0.0.1",state="up"}': 1,
    'quorate_server_state{server="http://10.0.0.1",state="down"}': 0,
    'quorate_server_weight{server="http://10.0.0.1"}': 1,
  });
});

it('limitMetrics exports only the metrics that apply to the type of limiter', () => {
  const clock = new VirtualClock();
  const rate = new RateLimiter({ limit: 1, windowMs: 1000, clock });
  rate.allow('a');
  rate.allow('a');
  const values = valuesOf(limitMetrics(rate));
  expect(values).toMatchObject({
    quorate_limit_allowed_total: 1,
    quorate_limit_refused_total: 1,
    quorate_limit_keys: 1,
  });
  expect(values).not.toHaveProperty('quorate_limit_running');
  expect(valuesOf(limitMetrics(new ConcurrencyLimiter({ clock })))).toMatchObject({ quorate_limit_running: 0 });
});

it('breakerMetrics reports 1 for the current state and 0 for the other states', () => {
  expect(valuesOf(breakerMetrics(new CircuitBreaker({ clock: new VirtualClock() })))).toMatchObject({
    'quorate_breaker_state{state="closed"}': 1,
    'quorate_breaker_state{state="open"}': 0,
  });
});

it('cacheMetrics count hits and misses', () => {
  const cache = new Cache<string, number>({ ttlMs: 1000 });
  cache.set('a', 1);
  cache.get('a');
  cache.get('b');
  expect(valuesOf(cacheMetrics(cache))).toMatchObject({
    quorate_cache_entries: 1,
    quorate_cache_hits_total: 1,
    quorate_cache_misses_total: 1,
  });
});

describe('a member on TCP with a file journal', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-metrics-'));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('reports bytes per peer and fsync durations', async () => {
    const ports = await freePorts(2);
    const members = { a: `127.0.0.1:${ports[0]}`, b: `127.0.0.1:${ports[1]}` };
    const open = (id: string) =>
      openStore({ id, members, directory: join(folder, id), electionTimeoutMs: 150, heartbeatIntervalMs: 30 });
    const [a, b] = await Promise.all(['a', 'b'].map(open));
    try {
      await a!.put('key', 'value'.repeat(100));
      const values = valuesOf(raftMetrics(a!));
      expect(values['quorate_raft_peer_sent_bytes_total{to="b"}']).toBeGreaterThan(100);
      expect(values['quorate_raft_peer_received_bytes_total{from="b"}']).toBeGreaterThan(100);
      expect(values['quorate_raft_wal_fsync_duration_seconds_count']).toBeGreaterThan(0);
      expect(sumOf(values, 'quorate_raft_wal_fsync_duration_seconds_sum')).toBeGreaterThan(0);
    } finally {
      await Promise.all([a!.close(), b!.close()]);
    }
  });
});

describe('built-in metrics', () => {
  const all = Object.values(catalog).flat();

  it('every metric has a unique name', () => {
    expect(new Set(all.map(({ name }) => name)).size).toBe(all.length);
  });

  it('every metric has the `quorate_` prefix and a full sentence as its help text', () => {
    const isGood = ({ name, help }: (typeof all)[number]): boolean =>
      name.startsWith('quorate_') && /^[A-Z].*\.$/.test(help);
    expect(all.filter((metric) => !isGood(metric))).toEqual([]);
  });
});

it('raftMetrics exports peer series for members but not for clients', async () => {
  const { node } = (await StoreCluster.start()).members.get('a')!;
  const withAddresses = { status: () => ({ ...node.status(), addresses: { b: 'b:1' } }) };
  const counts = { connected: true, sent: 1, sentBytes: 1, dropped: 0, received: 1, receivedBytes: 1, queuedBytes: 0 };
  const transport = { status: () => ({ peers: ['b', 'client'].map((id) => ({ id, ...counts })) }) };
  const series = Object.keys(valuesOf(raftMetrics({ node: withAddresses, transport } as never)));
  expect(series.filter((name) => name.includes('peer_connected'))).toEqual(['quorate_raft_peer_connected{to="b"}']);
});
