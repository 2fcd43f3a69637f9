/**
 * The commit whose tests `npm run test:previous` runs, unedited, against today's source. It is the last release, or a
 * later commit that differs from it only in private names. This one behaves like 0.4.0.
 */
export const RELEASE = 'bd0d47005';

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

/** A change, and the tests that it makes fail. A file that does not load needs a row in `renames.ts` instead. */
export type Accepted = { readonly change: string; readonly tests: readonly AcceptedFailure[] } & (
  | { readonly reason: 'accepts more' | 'warns less' | 'internal or wording' }
  | {
      readonly reason: 'corrected wrong result';
      /** One of today's tests that shows the wrong result. It is run against the release's source, and must fail. */
      readonly provenBy: TestName;
    }
);

/** A failure that fits none of the reasons is a break: fix the source. */
export const ACCEPTED: readonly Accepted[] = [
  {
    reason: 'accepts more',
    change: 'A CRDT replica becomes ready before its peers list it.',
    tests: [
      {
        file: 'replication/merge/garbage-collection.test.ts',
        name: 'new replicas are not ready until the existing replica lists them as members',
        failsWith: 'expected undefined to match object',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'A record with the same given id, key and data is dropped even after two minutes.',
    provenBy: {
      file: 'services/stream/given-ids.test.ts',
      name: 'given ids in memory drops a late repeat only if its id, key and data match',
    },
    tests: [
      {
        file: 'services/stream/redis/production.system.test.ts',
        name: 'streams on Redis deduplicates ids from the previous period, and expires older ids',
        failsWith: 'expected +0 to be 1',
      },
      {
        file: 'tools/testing/app/shop.system.test.ts',
        name: 'the shop sends only one mail when a sale is republished after a long outage',
        failsWith: 'to have a length of 2 but got 1',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'The first heartbeat goes out at once.',
    provenBy: {
      file: 'stress/heartbeats/intervals.system.test.ts',
      name: 'a default monitor of a sender with an interval of 60000 ms sees its start, restart and reconnection at once',
    },
    tests: [
      {
        file: 'traffic/detector/heartbeats/heartbeats.test.ts',
        name: 'Heartbeats over a transport exchanges heartbeats in both directions, and reports the status of each peer',
        failsWith: 'heartbeats: 61',
      },
      {
        file: 'traffic/detector/heartbeats/heartbeats.test.ts',
        name: 'Heartbeats over a transport after a peer calls `stop`, trusts its replacement with the same process id on the first heartbeat',
        failsWith: "to match object { condition: 'trusted'",
      },
      {
        file: 'traffic/detector/heartbeats/heartbeats.test.ts',
        name: 'Heartbeats over a transport after a peer calls `close`, trusts its replacement with the same process id on the first heartbeat',
        failsWith: "to match object { condition: 'trusted'",
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: "A monitor waits five of the peer's intervals, however long they are.",
    provenBy: {
      file: 'stress/heartbeats/intervals.system.test.ts',
      name: 'a default monitor of a sender with an interval of 60000 ms suspects it only after five silent intervals',
    },
    tests: [
      {
        file: 'traffic/detector/heartbeats/hostile.system.test.ts',
        name: 'a hostile peer cannot delay suspicion by announcing a one-day heartbeat interval',
        failsWith: "expected [ 'suspected c' ]",
      },
    ],
  },
  {
    reason: 'accepts more',
    change: 'The proxy ignores the upgrade offer of a request that cannot be upgraded.',
    tests: [
      {
        file: 'traffic/http/proxied-request.test.ts',
        name: 'an upgrade an upgrade that has a body gets 400',
        failsWith: "to contain 'HTTP/1.1 400'",
      },
      {
        file: 'traffic/http/proxy-peers.test.ts',
        name: 'a client that offers an h2c upgrade gets 400 for a POST, and the reported error suggests `shouldUpgradeCallback`',
        failsWith: 'expected 200 to be 400',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'The response to a declined upgrade keeps its chunked framing.',
    provenBy: {
      file: 'traffic/http/upgrade.test.ts',
      name: 'an offer of websocket that is not tunnelled fails if the response is cut off',
    },
    tests: [
      // It waits for a body without framing. Vitest reports its timeout with this text.
      {
        file: 'traffic/http/reverse-proxy.test.ts',
        name: "an upgrade request has its connection closed when the server's refusal stalls mid-body",
        failsWith: 'STACK_TRACE_ERROR',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: '`rollingRestart` also watches a server for `settleMs` after `admit`.',
    provenBy: {
      file: 'traffic/health/rolling-restart.test.ts',
      name: '`settleMs` fails a release that crashes under traffic at its first server',
    },
    tests: [
      {
        file: 'traffic/health/rolling-restart.test.ts',
        name: 'rollingRestart moves on only after a node has been continuously healthy for `settleMs`',
        failsWith: "to include '5000 drain b'",
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: 'A `DnsError` says "no servers found" only if none were found.',
    tests: [
      {
        file: 'traffic/health/dns-endpoints.test.ts',
        name: 'dnsEndpoints with type "both" yields A results within 50 ms if the AAAA query hangs, then reports its timeout',
        failsWith: 'to deeply equal',
      },
    ],
  },
  {
    reason: 'accepts more',
    change: '`OutlierEjection` uses an ejected server when no other is left.',
    tests: [
      {
        file: 'traffic/balancer/layers/outlier-ejection.test.ts',
        name: 'OutlierEjection has no panic mode: throws when all non-ejected nodes are down',
        failsWith: 'expected function to throw an error',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: 'The private class `Members` builds its schedule from `reasons`, instead of `available`.',
    tests: [
      {
        file: 'traffic/balancer/growth.system.test.ts',
        name: 'the cost of a failed pick a balancer with no eligible node does not rescan its nodes until a node changes',
        failsWith: 'expected function to throw an error',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: "A pick's view replaces the internal field `isFurtherAttempt`.",
    tests: [
      {
        file: 'traffic/balancer/layers/sessions/session-table.test.ts',
        name: 'a session moves to whichever of two concurrent retries succeeds first',
        failsWith: "expected [ [ 'b', 'b' ], 'b' ]",
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'In `ConsistentHashing`, requests without a key follow the weights.',
    tests: ['after any sequence of events', 'of picks regardless of earlier `pickNode` calls'].map((condition) => ({
      file: 'traffic/balancer/consistent-hashing.test.ts',
      name: `ConsistentHashing without keys: common balancer behaviour gives each node its share ${condition}`,
      failsWith: 'Property failed',
    })),
    provenBy: {
      file: 'traffic/balancer/consistent-hashing.test.ts',
      name: 'ConsistentHashing without keys: common balancer behaviour gives each node its share after any sequence of events',
    },
  },
  {
    reason: 'accepts more',
    change: "`renewTls` renews the outgoing certificates of a WebSocket transport on the user's server.",
    tests: [
      {
        file: 'io/transport/websocket-https.system.test.ts',
        name: "WebSocket transport on a user's HTTPS server certificates are renewed by the server, not by the transport",
        failsWith: 'expected function to throw an error',
      },
    ],
  },
  {
    reason: 'accepts more',
    change: 'A file journal accepts appends after a checkpoint that did not fit on the disk.',
    // The title depends on the machine, so only one of these runs.
    tests: ['a real tmpfs of 1 MiB', 'an injected disk of 1 MiB, since mounting is not allowed'].map((disk) => ({
      file: 'io/storage/file-journal-full.system.test.ts',
      name: `a file journal on ${disk} fails when a checkpoint runs out of space, and keeps the previous state`,
      failsWith: 'instead of rejecting',
      mayPass: true,
    })),
  },
  {
    reason: 'accepts more',
    change: 'A large unary response waits for memory, instead of failing after its handler has run.',
    tests: [
      // These await the refusal while their clock is stopped. Vitest reports their timeout with this text.
      {
        file: 'traffic/rpc/http-backpressure.test.ts',
        name: "'plain HTTP' lets unary responses use four times the memory budget before refusing more",
        failsWith: 'STACK_TRACE_ERROR',
      },
      {
        file: 'traffic/rpc/http-backpressure.test.ts',
        name: "'Connect' lets unary responses use four times the memory budget before refusing more",
        failsWith: 'STACK_TRACE_ERROR',
      },
      {
        file: 'traffic/rpc/grpc/backpressure.test.ts',
        name: 'unary responses are buffered up to four times the memory budget, and dropped if clients stop reading',
        failsWith: "expected [ '--', '1' ] to deeply equal [ '-8', '1' ]",
      },
    ],
  },
  {
    change: 'An event wakes its running saga at once, and each poll also checks running sagas for an abort.',
    reason: 'internal or wording',
    tests: [
      {
        file: 'services/transaction/coordinator/lease-renewer.test.ts',
        name: 'a coordinator checks for the events of all running sagas with one store call per poll',
        failsWith: 'expected [ 1, 3, 3, 3 ] to deeply equal [ 3, 2, 2 ]',
      },
    ],
  },
  {
    change: 'The compensations after an abort start at once, instead of at the next poll.',
    reason: 'internal or wording',
    tests: [
      {
        file: 'services/transaction/coordinator/waits.test.ts',
        name: 'an abort by the operator does not resolve until a step that is about to start has been called',
        failsWith: "expected [ 'reserve', 'aborted', 'release' ]",
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'A store waits for running work when it closes.',
    provenBy: {
      file: 'services/coordination/drain.test.ts',
      name: 'a store stays usable for a leader, and closes when its work has ended',
    },
    tests: [
      // This awaits `close` while its clock is stopped and its handlers never end.
      {
        file: 'services/coordination/recipes/tasks-rules.test.ts',
        name: 'a worker respects `concurrency` when it finds waiting tasks during status checks',
        failsWith: 'STACK_TRACE_ERROR',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change:
      'While the store refuses writes, a retry gets `unavailable`, instead of hearing that a live server stopped.',
    provenBy: {
      file: 'traffic/rpc/stored-key-claims.test.ts',
      name: 'a live call is not declared stopped while the store refuses writes',
    },
    tests: [
      {
        file: 'traffic/rpc/stored-keys.test.ts',
        name: 'a call with a stored idempotency key is not rerun during a store outage, and its response is replayed once the store returns',
        failsWith: "expected [ 'paid', 'unavailable' ]",
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: '`exact: true` warns when it sends values that the schema would hide.',
    provenBy: {
      file: 'traffic/rpc/parsed-output.test.ts',
      name: 'an exact service warns once when it sends an unparsed output',
    },
    tests: [
      {
        file: 'traffic/rpc/exact.test.ts',
        name: 'the response of an exact service contains only the declared fields when the schema changes a number',
        failsWith: 'sent its output without',
      },
    ],
  },
  {
    reason: 'corrected wrong result',
    change: 'Stored idempotency keys warn without `owner`, since a retry may then run twice.',
    provenBy: {
      file: 'traffic/rpc/parsed-output.test.ts',
      name: 'a stored idempotency key causes one warning without `owner`',
    },
    tests: [
      {
        file: 'traffic/rpc/stored-keys.test.ts',
        name: "a retry with a renewed token (with a store: true) gets the first call's response even if that call timed out on the client",
        failsWith: 'has a store but no owner',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: "The site's playground, which is not in the package, bundles more code for logs, sessions and locks.",
    tests: [
      {
        file: 'e2e/playground/size.system.test.ts',
        name: 'the playground is smaller than 165 kB when gzipped',
        failsWith: 'to be less than 165000',
      },
    ],
  },
  {
    reason: 'internal or wording',
    change: "The release's guide lacks the new metrics `quorate_jobs_failing` and `quorate_stream_group_stuck`.",
    tests: [
      {
        file: 'tools/metrics/guide.test.ts',
        name: "the guide has an up-to-date row for every metric under its collector's heading",
        failsWith: 'jobMetrics',
      },
    ],
  },
];
