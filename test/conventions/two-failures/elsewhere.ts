import type { Elsewhere } from '../parts.ts';

export default {
  tests: {
    core: { 'returns false for %s': 'core/error-meaning.test.ts' },
    config: { 'lists every problem with its setting and source': 'services/config/build.test.ts' },
    balancer: { "never lets a failure lower a node's latency estimate": 'balancer/latency-suite.ts' },
    health: {
      '`allOf` reports a node as healthy to subscribers exactly when all sources do': 'traffic/health/all-of.test.ts',
    },
    'health/node': { 'reports the error for each address of a host name': 'traffic/health/node/http-check.test.ts' },
    http: {
      'the outcome is `unknown` if only server %s of three may have received the request':
        'traffic/http/balanced-fetch.test.ts',
    },
    'http/node': {
      'reaches the client with the outcome `unknown` if an earlier attempt may have had an effect':
        'traffic/http/proxied-request.test.ts',
    },
    resilience: {
      'rejects with the error of the last target tried, ignoring disabled targets':
        'traffic/resilience/availability/failover.test.ts',
    },
    rpc: {
      'waits for the longest `retryAfterMs` before retrying any of %j': 'traffic/rpc/attempts.test.ts',
      'contributes to the final outcome (server with an unknown outcome: %s)': 'traffic/rpc/attempts.test.ts',
    },
    'rpc/http': { 'rejects a pending read with the first failure reason': 'traffic/rpc/http-bodies.test.ts' },

    'transport/tcp': {
      'a failed dial to a host with several addresses reports the error for each address': 'transport/dialing.test.ts',
    },
    'storage/file': {
      'a failed file store keeps reporting its first error, and modifies no more files': 'storage/file-store.test.ts',
    },
    sql: { 'a transaction with several fatal errors rejects with the first error': 'engines/sql/database.test.ts' },

    host: {
      '`Driver` reports only the first failure when `deliver` throws and a pending write then fails':
        'host/driver/driver.test.ts',
      'NotReadyError names every problem, and each remedy once': 'host/log/problems.test.ts',
    },
    'host/sessions': {
      'times out with an unknown outcome if %s': 'host/sessions/session.test.ts',
    },
    state: {
      "keeps the first attempt's %s outcome when retries fail with %s": 'replication/state/cluster-calls.test.ts',
    },
    'paxos/core': {
      'has an unknown outcome if it was proposed and phase 1 is being retried': 'paxos/register/once.test.ts',
    },
    membership: { 'a `left` update overrides an earlier `failed`': 'replication/membership/rules.test.ts' },

    jobs: {
      'an engine call rejected after attempts with the outcomes %j has the outcome %s':
        'services/engine-client/link.test.ts',
      'reports `queue-full` with outcome `unknown` after a lost response, and adds jobs that fit':
        'services/jobs/adding.test.ts',
      '`health` finds the longest starved job beyond the first page': 'services/jobs/job-control.test.ts',
    },
    'stream/kafka': {
      'an append that one leader stores and another denies has the outcome `unknown`':
        'services/stream/kafka/writer.test.ts',
    },
    'stream/nats': {
      'never stores a record ahead of a failed earlier record of the same key': 'services/stream/nats/engine.test.ts',
    },
    transaction: {
      '`count` reports the maximum age and overdue time, even from different transactions':
        'services/transaction/store/memory.test.ts',
    },
    shards: { 'an idempotent call is attempted at most three times': 'services/shards/calls.test.ts' },
    replicas: {
      'when all servers time out, the server on the newest timeline is the primary':
        'services/replicas/primary.test.ts',
    },
    supervisor: {
      'good gate results do not cancel out an earlier bad result': 'tools/supervisor/rollout-setbacks.test.ts',
    },
    inspect: {
      'sets `awaySince` to the earliest reported time, only while the member is unavailable':
        'tools/inspect/cluster.test.ts',
    },
  },

  exempt: {
    'it does no I/O, and throws at the first invalid input':
      'id clock codec quorum/analysis hashing hashing/node hashing/sharding detector merge merge/ranges session-token storage/memory',
    'it reports each failure by itself': `id/node config/node cache cache/fleet detector/heartbeats clock/broadcast merge/replica kubernetes
      storage/encrypted transport/memory transport/worker transport/udp transport/gossip transport/custom transaction/commit
      membership/node coordination coordination/etcd coordination/consul coordination/zookeeper coordination/nats`,
    'its problems and failures are merged by `host`': 'raft raft/core zab paxos primary-backup',
    'its attempts are merged by `host/sessions` and `state`': 'state/node coordination/embedded',
    'its attempts are merged by `balancer/layers` and `rpc`': 'balancer/node rpc/grpc',
    'its connections are those of `transport/tcp`': 'transport/websocket transport/websocket/node',
    'its failures are merged by the client in `sql`': 'coordination/sql coordination/postgres',
    'its failures are merged by `jobs` or `stream`, and by the client that it shares with a store':
      'jobs/embedded jobs/sql jobs/redis stream/sql stream/redis',
    'it only opens or serves a part that has its own entry':
      'app coordination/node coordination/etcd-gateway coordination/etcd-server jobs/node stream/node inspect/node',
    'it fails its test at the first violation': 'testing state/testing app/testing',
  },
} satisfies Elsewhere;
