/** A private source file whose path or exports were renamed or deleted after `RELEASE`. Paths are relative to `src`. */
export interface Rename {
  /** The path that the release's tests import. */
  readonly file: string;
  /** Today's path, if it differs. */
  readonly movedTo?: string;
  /** Today's name of each renamed class, function or constant, by its old name. Types need no entry. */
  readonly exports?: Readonly<Record<string, string>>;
  /** Deleted exports. They become `undefined`, so that a test file still loads, and only the tests that use them fail. */
  readonly removed?: readonly string[];
}

/**
 * Lets the release's tests import private code by its old names. Empty this table whenever `RELEASE` moves.
 *
 * @example
 * { file: 'io/sql/poller.ts', movedTo: 'io/sql/revision-poller.ts', exports: { Poller: 'RevisionPoller' } }
 */
export const RENAMES: readonly Rename[] = [
  { file: 'services/app/embedded/state.ts', exports: { sharesOf: 'splitMaxBytes' } },
  { file: 'services/coordination/nats/login.ts', exports: { loginOf: 'createLogin' } },
  { file: 'services/coordination/postgres/user-pool.ts', exports: { queryOf: 'createLazyQuery' } },
  { file: 'services/coordination/recipes/registry-endpoints.ts', exports: { endpointsOf: 'createEndpointFeed' } },
  { file: 'services/stream/each-of.ts', exports: { eachOf: 'flattenBatches' } },
  { file: 'services/transaction/at/changes.ts', exports: { repairsOf: 'planRepairs' } },
  { file: 'services/transaction/decision.ts', exports: { decisionOf: 'readDecision' } },
  { file: 'tools/inspect/version.ts', movedTo: 'base/core/version.ts' },
  { file: 'traffic/rpc/exact-output.ts', movedTo: 'traffic/rpc/compat-exact.ts' },
  {
    file: 'traffic/cache/fleet/dates.ts',
    movedTo: 'base/codec/value-types.ts',
    exports: { packDates: 'packTypes', unpackDates: 'unpackTypes' },
  },
  { file: 'traffic/balancer/layers/server-queue.ts', exports: { waitsFor: 'tagWithWaitKey' } },
];
