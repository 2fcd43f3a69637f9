import { FLOW_CONTROL_CLASS_TESTS } from './accepted-flow-control.js';

/** The commit of the last release, whose guides and doc comments the entries quote. */
export const PUBLISHED = '07e9253ed';

/**
 * The commit whose tests `npm run test:previous` runs, unedited, against today's source. It is the last release, or a
 * later commit that differs from it only in private names.
 */
export const RELEASE = PUBLISHED;

/** One test: its file below `test`, and its full name, which includes those of its `describe` blocks. */
export interface TestName {
  readonly file: string;
  readonly name: string;
}

/** A test of the release that fails although no working program breaks. */
export interface AcceptedFailure extends TestName {
  /** A part of the failure's message, so that the test cannot begin to fail for another reason unnoticed. */
  readonly failsWith: string;
  /** Set if the test can still pass by chance, as when a hash places servers with random ports. */
  readonly mayPass?: true;
}

/** Words of the release's README, of one of its guides, or of a doc comment in its `src`. */
export interface Quote {
  readonly file: string;
  readonly sentence: string;
}

/** A change, and the tests that it makes fail. A file that does not load needs a row in `renames.ts` instead. */
export type Accepted = { readonly change: string; readonly tests: readonly AcceptedFailure[] } & (
  | { readonly reason: 'warns less' | 'internal or wording' }
  | {
      readonly reason: 'widens a type';
      /** The release's declaration that rejects the test's argument, so that no program that compiled passes it. */
      readonly declaration: Quote;
    }
  | {
      readonly reason: 'removes a pitfall';
      /** The pitfall or limit, as the release lists it. A program may rely on a refusal that is not listed. */
      readonly pitfall: Quote;
    }
  | {
      readonly reason: 'corrected wrong result';
      /** The promise that the release makes and breaks. */
      readonly promise: Quote;
      /** One of today's tests that shows the wrong result. It is run against the release's source, and must fail. */
      readonly provenBy: TestName;
    }
);

/** A failure that fits none of the reasons is a break: restore the behaviour, and add an option for the new one. */
export const ACCEPTED: readonly Accepted[] = [
  {
    reason: 'corrected wrong result',
    change: 'A leader sends the first entry that it has kept for a follower, instead of a snapshot.',
    promise: {
      file: 'src/replication/log/log-machine-options.ts',
      sentence:
        'The maximum number of entries before a snapshot that are kept for a responding member that still needs them.',
    },
    provenBy: {
      file: 'replication/raft/replication.test.ts',
      name: 'entries that are no longer in memory are sent if just their predecessor is compacted during the read',
    },
    tests: [
      {
        file: 'replication/raft/replication.test.ts',
        name: 'entries that are no longer in memory are replaced by a snapshot if their predecessor is compacted during the read',
        failsWith: 'to deeply equal []',
      },
      {
        file: 'replication/raft/log.test.ts',
        name: 'the log matches a plain array under any sequence of append, truncate, compact and evict',
        failsWith: 'Property failed',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: "The release's test tables have no rows for the exports and methods that were added since.",
    tests: [
      {
        file: 'conventions/exports.system.test.ts',
        name: 'every export is listed in a conventions table',
        failsWith: 'to deeply equal []',
      },
      {
        file: 'conventions/exports.system.test.ts',
        name: 'every export is covered by each convention check that applies to its type',
        failsWith: 'to deeply equal []',
      },
    ],
  },
  {
    reason: 'widens a type',
    change: '`grpcClient` takes a record of addresses.',
    declaration: {
      file: 'src/traffic/rpc/grpc/client-options.ts',
      sentence: 'readonly servers: Iterable<string> | AsyncIterable<readonly Endpoint[] | readonly string[]>;',
    },
    tests: [
      {
        file: 'traffic/rpc/grpc/client-connections.test.ts',
        name: "`grpcClient` throws on the invalid option { servers: { a: 'stock:1' } }",
        failsWith: 'to throw an error',
      },
    ],
  },
  {
    reason: 'widens a type',
    change: '`followEndpoints` takes a fixed list.',
    declaration: {
      file: 'src/traffic/balancer/endpoints/follow-endpoints.ts',
      sentence: 'source: AsyncIterable<readonly Endpoint[] | readonly string[]>,',
    },
    tests: [
      {
        file: 'conventions/mistakes.test.ts',
        name: 'balancer: followEndpoints a list as a source',
        failsWith: 'instead of rejecting',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'A forwarded proposal no longer times out after the leader has confirmed its commit.',
    promise: {
      file: 'src/replication/consensus/leader-log/node/node.ts',
      sentence: 'With outcome `unknown` (may be applied): `timeout` (no decision within `callTimeoutMs`)',
    },
    provenBy: {
      file: 'replication/consensus/forwarded-proposals.test.ts',
      name: 'a forwarded proposal waits beyond `callTimeoutMs` for the local state machine once it is committed',
    },
    tests: [
      {
        file: 'replication/consensus/forwarded-proposals.test.ts',
        name: 'a forwarded proposal rejects with `timeout` while it waits for the local state machine',
        failsWith: 'an answer: not within 10 s',
      },
    ],
  },
  {
    reason: 'removes a pitfall',
    change: "A forwarded proposal whose entry arrives in a snapshot resolves with the leader's result.",
    pitfall: {
      file: 'docs/guide/stability.md',
      sentence:
        'Forwarded proposals reject with `proposal-lost` if their entry reaches the follower inside a snapshot.',
    },
    tests: [0, 150].map((delayMs) => ({
      file: 'replication/consensus/forwarded-proposals.test.ts',
      name: `a forwarded proposal rejects with \`proposal-lost\` if its entry arrives in a snapshot (reply delayed by ${delayMs} ms)`,
      failsWith: "expected '2: x' to match object",
    })),
  },
  {
    reason: 'corrected wrong result',
    change: '`AdaptiveThrottle.run` counts a call when it ends or times out.',
    promise: {
      file: 'src/traffic/resilience/throttle.ts',
      sentence: 'Runs a task unless the server would probably refuse it.',
    },
    provenBy: {
      file: 'traffic/resilience/throttle.test.ts',
      name: 'AdaptiveThrottle refuses no call of a burst to a healthy server, however slow',
    },
    tests: [
      {
        file: 'traffic/resilience/throttle.test.ts',
        name: 'AdaptiveThrottle sends a hung server only a few calls',
        failsWith: 'expected 600 to be less than 15',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: '`wrap` accepts a concurrency limit outside a rate limit, the only order that keeps the pace.',
    promise: {
      file: 'docs/guide/resilience.md',
      sentence: 'If one policy would defeat another, `wrap` throws a `PolicyOrderError` that shows a correct order.',
    },
    provenBy: {
      file: 'traffic/resilience/wrap.test.ts',
      name: 'a concurrency limit around a LeakyQueue keeps the pace after a stall',
    },
    tests: [
      {
        file: 'traffic/resilience/wrap.test.ts',
        name: 'wrap accepts any two policies in the documented order, and rejects unsafe reversed orders',
        failsWith: 'to throw an error',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: "A `FleetCache` limits its wait for a silent member itself, instead of shortening the request's timeout.",
    tests: ['TimeoutError: a delete had no answer within 1 ms', 'Error: unreachable'].map((error) => ({
      file: 'traffic/cache/fleet-invalidator.test.ts',
      name: `the invalidator shortens a member's timeout only after a timeout (${error})`,
      failsWith: "to have been called with [ 'b', null,",
    })),
  },
  {
    reason: 'internal or wording',
    change: "A state's contents record outages, which the test's stub lacks.",
    tests: [
      {
        file: 'replication/state/overdue.test.ts',
        name: '`isOverdue` decides whether queries wait for a timer that a later commit has not run yet',
        failsWith: "reading 'hasDelayed'",
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: 'One patient attempt to connect replaces the learned connect timeout and its probe.',
    tests: [
      {
        file: 'io/transport/connect-probe.test.ts',
        name: 'with a handshake timeout of 500 ms, 2 dials to an unreachable peer stay open',
        failsWith: 'to have a length of 2',
      },
      {
        file: 'io/transport/connect-probe.test.ts',
        name: 'a long-running probe dial closes once connected, and sets the dial timeout to four times its duration',
        failsWith: 'expected false to be true',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change:
      'A transport runs one DNS lookup per name, because two took all the threads that the process has for lookups.',
    tests: [
      {
        file: 'io/transport/shared-lookup.test.ts',
        name: 'repeated TCP dials start at most two DNS lookups, and can use the lookup result of an abandoned dial',
        failsWith: 'to have a length of 2',
      },
      {
        file: 'io/transport/shared-lookup.test.ts',
        name: 'repeated WebSocket dials start at most two DNS lookups, and can use the lookup result of an abandoned dial',
        failsWith: 'to have a length of 2',
      },
      {
        file: 'io/transport/shared-lookup.test.ts',
        name: 'each finished DNS lookup allows exactly one new lookup to start',
        failsWith: 'is not a function',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: 'The message of `QuorumNotReachedError` also says why members refused.',
    tests: [
      {
        file: 'base/quorum/gather.test.ts',
        name: 'gather rejects once no quorum is possible, sorting members into yes, no and unknown',
        failsWith: '3 of 5 members',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: 'The leader answers a forwarded proposal in two messages, so the call survives the loss of the first.',
    tests: [
      {
        file: 'replication/raft/node-queues.system.test.ts',
        name: 'forwarding of proposals reports an unknown outcome if the reply is lost and the proposal is duplicated',
        failsWith: 'no error but 1: x',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: "The leader's reply to a forwarded proposal has a body, which followers of the release ignore.",
    tests: [
      {
        file: 'replication/consensus/forwarding.test.ts',
        name: 'once a forwarded proposal with a term is applied, the leader replies with the position of its entry',
        failsWith: 'body: null',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: "A pool's listeners share a client, and are told apart by the `channel` that this mock of `pg` omits.",
    tests: [
      {
        file: 'io/sql/pools.test.ts',
        name: 'pg pool listens for notifications on a dedicated client until stopped',
        failsWith: 'to deeply equal',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: '`TransactionOperator` no longer has the getter `store`, which its declarations marked as internal.',
    tests: [
      {
        file: 'tools/inspect/views.test.ts',
        name: 'saga views show each event after the wait that read it, in whatever order the store returns records',
        failsWith: "reading 'get'",
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'The same signal within a second, as `npm start` forwards it, no longer ends the process before its drain.',
    promise: { file: 'docs/guide/core.md', sentence: 'For a graceful shutdown on SIGINT and SIGTERM, close your' },
    provenBy: {
      file: 'base/waiting/shutdown.test.ts',
      name: 'a process without a signal handler of its own on SIGTERM 999 ms after SIGTERM, exits before its parts have stopped: false',
    },
    tests: [
      {
        file: 'base/waiting/shutdown.test.ts',
        name: 'a process without a signal handler of its own exits immediately on a second signal',
        failsWith: 'to be called once, but got 0 times',
      },
      ...['[]', '["once"]'].map((handlers) => ({
        file: 'e2e/process/shutdown.system.test.ts',
        name: `stopOnSignals terminates immediately on a second signal, with the handlers ${handlers}`,
        failsWith: 'Test timed out',
      })),
    ],
  },
  {
    reason: 'corrected wrong result',
    change: '`wasNotSent` accepts the codes of a lost route only with evidence of a connection attempt.',
    promise: { file: 'docs/guide/errors.md', sentence: 'whether the error proves that the request was never sent' },
    provenBy: {
      file: 'base/core/error-meaning.test.ts',
      name: 'wasNotSent needs evidence of a connection attempt for EHOSTUNREACH',
    },
    tests: ['EHOSTUNREACH', 'ENETUNREACH', 'EHOSTDOWN'].map((code) => ({
      file: 'base/core/error-meaning.test.ts',
      name: `wasNotSent returns true for ${code}`,
      failsWith: 'expected false to be true',
    })),
  },
  {
    reason: 'warns less',
    change: 'A node whose journal was closed first reports that, instead of ending the process with an uncaught error.',
    tests: [
      {
        file: 'tools/inspect/kinds.test.ts',
        name: 'records a node failure as an event without swallowing the uncaught error',
        failsWith: 'Test timed out',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: 'The private `warnOfJsonLoss` is now a part of `encodeJson`.',
    tests: [
      ['Set { 1 }', 1],
      ['Map { 1 => 2 }', 1],
      ['Set {}', 0],
      ['{}', 0],
    ].map(([part, count]) => ({
      file: 'base/core/json-loss.test.ts',
      name: `given a value that contains ${part}, \`warnOfJsonLoss\` logs ${count} warning(s)`,
      failsWith: 'is not a function',
    })),
  },
  {
    reason: 'internal or wording',
    change: "The private classes `SendWindow` and `ReorderBuffer` are now functions on the machines' state.",
    tests: FLOW_CONTROL_CLASS_TESTS,
  },
  {
    reason: 'corrected wrong result',
    change: 'By default, a stray error no longer makes a server an outlier.',
    promise: {
      file: 'docs/guide/layers.md',
      sentence: 'a failure rate above 85 %, or a success rate far below that of the other servers.',
    },
    provenBy: {
      file: 'traffic/health/outlier-detector.test.ts',
      name: 'OutlierDetector: success rate ejects no node in an hour in which all fail with the probability 0.001',
    },
    tests: [
      {
        file: 'traffic/health/outlier-detector.test.ts',
        name: "OutlierDetector: success rate with [ 0, 0, 0, 0, 1 ] failures per 100 requests, ejects [ 'n4' ]: 0.998 - 1.9 * 0.004 = 0.9904, and 0.99 …",
        failsWith: "expected [] to deeply equal [ 'n4' ]",
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'A key of more than 1024 characters has a session.',
    promise: {
      file: 'src/traffic/balancer/layers/sessions/session-table.ts',
      sentence: 'Remembers the server of each key, like a stick table in HAProxy.',
    },
    provenBy: {
      file: 'traffic/balancer/layers/sessions/session-table.test.ts',
      name: 'SessionTable keeps a session for each key of more than 1024 characters',
    },
    tests: [
      {
        file: 'traffic/balancer/layers/sessions/session-table.test.ts',
        name: `SessionTable creates no session for the key "${'k'.repeat(1025)}"`,
        failsWith: "expected 'aaa' to be 'aba'",
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'A Kafka topic that is named like a dead-letter topic is read from all its partitions.',
    promise: { file: 'docs/guide/stream.md', sentence: 'The group handles each record at least once' },
    provenBy: {
      file: 'services/stream/kafka/engine.test.ts',
      name: 'Kafka topics uses all partitions of a topic that is named like a dead-letter topic',
    },
    tests: [
      {
        file: 'services/stream/kafka/engine.test.ts',
        name: 'Kafka topics uses only one partition of a dead-letter topic',
        failsWith: 'expected [ 3, [] ] to deeply equal [ 1, [] ]',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'Finished dead letters are deleted on Kafka too, where they came back once the offsets had expired.',
    promise: {
      file: 'src/services/stream/groups/group.ts',
      sentence: "Deletes the group's dead letters, and returns their number.",
    },
    provenBy: {
      file: 'services/stream/groups.test.ts',
      name: 'dead letters removes and trims dead letters after a drop (administers: false)',
    },
    tests: ['drop', 'replay'].map((how) => ({
      file: 'services/stream/groups.test.ts',
      name: `dead letters removes dead letters after a ${how}, and trims them if the engine can (administers: false)`,
      failsWith: 'to match object [ { start: +0 } ]',
    })),
  },
  {
    reason: 'corrected wrong result',
    change: 'An append that Kafka acknowledges late is stored once.',
    promise: {
      file: 'docs/guide/engines/stream-kafka.md',
      sentence:
        'The producer is idempotent. If the cluster gives it no producer id, quorate warns and continues without idempotence.',
    },
    provenBy: {
      file: 'services/stream/kafka/engine.test.ts',
      name: 'appending to Kafka waits for a timed-out send to finish, so that it cannot land after later appends',
    },
    tests: [
      {
        file: 'services/stream/kafka/engine.test.ts',
        name: 'appending to Kafka waits for a timed-out send to finish, so that it cannot land after later appends',
        failsWith: 'expected [ 1, 2 ] to deeply equal [ 1, 1, 2 ]',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: "The release's generated page of errors lacks the codes and wording that were added since.",
    tests: [
      {
        file: 'base/core/errors-page.system.test.ts',
        name: 'the errors page of the guide is up to date and lists every code',
        failsWith: 'run npm run docs:errors',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change:
      "The site's playground meets its size limit only with today's build script. It is not a part of the package.",
    tests: [
      {
        file: 'e2e/playground/size.system.test.ts',
        name: 'the playground is smaller than 170 kB when gzipped',
        failsWith: 'to be less than 170000',
      },
    ],
  },
];
