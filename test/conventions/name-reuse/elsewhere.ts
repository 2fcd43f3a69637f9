import type { Elsewhere } from '../parts.ts';

// Each engine or transport runs these conformance suites in its own folder.
const SUITES = '../src/tools/testing/conformance';
const store = { 'does not take a key that was created again for the old one': `${SUITES}/store-entries.ts` };
const jobs = {
  'forgets a removed job, and refuses its worker when the id is used again': `${SUITES}/job-operating.ts`,
};
const stream = { 'a stream that is made again is another one': `${SUITES}/stream/log.ts` };
const transport = { 'lets a node come back under its id': `${SUITES}/transport-lifetime.ts` };

const log = {
  'catches up after each of two rejoins (members: %s, snapshots: %s)': 'host/log/rejoin.system.test.ts',
};

export default {
  tests: {
    'balancer/layers': {
      'treats a new or re-added node as healthy': 'balancer/layers/layer.test.ts',
      'enforces the limit on a busy node that is removed and re-added': 'balancer/layers/connection-limits.test.ts',
      'restarts the ramp for a re-added node, but not on a redundant `setAvailable`':
        'balancer/layers/slow-start.test.ts',
    },
    'hashing/sharding': {
      'never reuses a shard id, in any sequence of splits and merges': 'hashing/sharding/shard-map.test.ts',
    },
    'detector/heartbeats': {
      'emits `restarted` when a peer comes back with a new gpid': 'detector/heartbeats/heartbeats.test.ts',
    },
    health: {
      'resets a removed and re-added node, and ignores late results from before':
        'balancer/health/outlier-detector.test.ts',
    },
    http: {
      'also waits for requests from before the server was removed and added back': 'traffic/http/server-pool.test.ts',
    },
    resilience: {
      'CircuitBreaker counts a late success only from a probe of the current outage':
        'traffic/resilience/breaker/circuit-breaker.test.ts',
    },
    cache: {
      'a load started before delete() neither stores its value nor invalidates a later load':
        'traffic/cache/cache.test.ts',
    },
    'cache/fleet': {
      'the invalidator resends a delete that failed after its member left, when the member rejoins':
        'traffic/cache/fleet-invalidator.test.ts',
    },
    rpc: {
      'keeps a key that is claimed again while its delete is in flight': 'traffic/rpc/stored-key-claims.test.ts',
      'closing a client twice leaves its transport usable for later clients': 'traffic/rpc/endpoint.test.ts',
    },
    kubernetes: { 'loses a Lease that was deleted and restored from a copy': 'services/kubernetes/protocol.test.ts' },
    core: {
      'Deadlines does not expire a call at the deadline of an earlier call with the same id':
        'core/waiting/deadlines.test.ts',
    },
    'config/node': {
      'detects that the parent directory is deleted and immediately recreated':
        'services/config/node/file-watch.test.ts',
    },

    'transport/tcp': {
      ...transport,
      'prefers the new connection if it has the same dialer or the peer has restarted': 'transport/tie-break.test.ts',
    },
    'transport/websocket': transport,
    'transport/websocket/node': transport,
    'transport/udp': {
      'falls back to the learned address, or drops the peer, when its address is cleared':
        'transport/udp-peers.test.ts',
    },
    'transport/gossip': {
      "a gossip transport replies on a peer's newer connection after the older connection closes":
        'transport/gossip-streams.test.ts',
    },

    raft: log,
    zab: log,
    paxos: log,
    'primary-backup': log,
    'raft/core': { 'can be added again, and is then probed from scratch': 'raft/removal.test.ts' },
    'paxos/core': {
      'a member with an older tombstone does not cause a newer tombstone to be collected early':
        'paxos/register/client-records.test.ts',
    },
    state: {
      'can be cancelled by id, or replaced by scheduling the same id again': 'replication/state/scheduler.test.ts',
    },
    'state/node': {
      '`removeOldIncarnation` removes the member and deletes its journal, but no other files':
        'replication/state/rejoin.test.ts',
    },
    membership: {
      'is not suspected when it was restarted meanwhile': 'replication/membership/rules.test.ts',
      'ignores responses to queries sent before its restart': 'replication/membership/rules.test.ts',
    },
    'membership/node': {
      'rejoins once the process that took its name fails': 'replication/membership/node/open.system.test.ts',
    },
    merge: {
      'deletes everything under a nested map key, including after it is recreated': 'replication/merge/state.test.ts',
    },
    'merge/replica': {
      'a starting replica waits for a peer that is listed again, but not for peers that left':
        'replication/merge/presence.test.ts',
    },
    'clock/broadcast': {
      'a short-lived member with a reused id does not delay later values at a member that missed its return':
        'replication/broadcast/changing-group.test.ts',
    },

    coordination: {
      'are not reused from an earlier task with the same id and input':
        'services/coordination/recipes/tasks-records.test.ts',
      'are not overwritten by the still-running handler of a removed task with the same id':
        'services/coordination/recipes/tasks-records.test.ts',
      '`observe` reports a new leader that has the same name as the previous leader':
        'services/coordination/recipes/election.test.ts',
    },
    'coordination/embedded': store,
    'coordination/etcd': store,
    'coordination/consul': store,
    'coordination/redis': store,
    'coordination/postgres': store,
    'coordination/sql': store,
    'coordination/zookeeper': {
      ...store,
      'rejects a conditional put if the key is deleted and recreated just before the commit':
        'services/coordination/zookeeper/failures.system.test.ts',
    },
    'coordination/nats': {
      ...store,
      'causes a `went-back` error and ends all sessions if the bucket is recreated':
        'services/coordination/nats/engine.test.ts',
    },
    'jobs/embedded': jobs,
    'jobs/redis': jobs,
    'jobs/sql': jobs,
    stream: {
      'is not removed by a delayed `delete` for an older stream with the same name': 'services/stream/log.test.ts',
    },
    'stream/embedded': stream,
    'stream/nats': stream,
    'stream/redis': stream,
    'stream/sql': {
      ...stream,
      'rejects a sweep of a deleted stream whose name was reused': 'services/stream/sql/engine.test.ts',
    },
    'transaction/commit': {
      'votes for transactions with the same id but different participants are not combined':
        'services/transaction/paxos-commit/roles.test.ts',
    },
    shards: {
      'distinguishes processes that have the same id and the same random numbers': 'services/shards/shards.test.ts',
    },
    app: {
      'keeps the steps of an open saga that reuses the id of a saga deleted by version 0.3':
        'services/app/embedded/quotas.test.ts',
    },
    replicas: {
      'the router adopts a new cluster id when all servers have been replaced':
        'services/replicas/failover.system.test.ts',
    },

    supervisor: {
      'restarts a program that is removed and then re-added while it is stopping': 'tools/supervisor/restarts.test.ts',
    },
    metrics: {
      "calling a collector's remove function twice does not remove any other collector":
        'tools/metrics/metrics.test.ts',
    },
    inspect: {
      'does not emit `member-back` for an unresponsive member when %s': 'tools/inspect/absence-tracker.test.ts',
    },
    cli: {
      'reports a member that lost its disk, and readmits the member with --rejoin':
        'tools/cli/cluster-members.system.test.ts',
    },
  },

  exempt: {
    'it has only values and functions, with nothing to remove':
      'id id/node clock codec quorum/analysis merge/ranges session-token',
    'a detector watches one process, and `detector/heartbeats` keeps the names': 'detector',
    'its names are fixed when it is created, or are never removed':
      'config quorum sql storage/memory storage/file storage/encrypted',
    'it only reports names, and the balancer or `health` keeps their state': 'health/node',
    'its servers are in the pool of `http`': 'http/node',
    'its calls and servers are those of `rpc`, and a removed address keeps no state': 'rpc/grpc rpc/http',
    'it only opens or serves a part that has its own entry':
      'coordination/node coordination/etcd-gateway coordination/etcd-server jobs/node stream/node inspect/node',
    'it runs other parts inside one test': 'testing state/testing app/testing',
  },
} satisfies Elsewhere;
