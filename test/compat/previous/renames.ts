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
  { file: 'replication/state/updates/changeover.ts', exports: { finishChangeover: 'finishFormatSwitch' } },
  { file: 'services/app/embedded/state.ts', exports: { sharesOf: 'splitMaxBytes' } },
  { file: 'services/coordination/nats/login.ts', exports: { loginOf: 'createLogin' } },
  { file: 'services/coordination/postgres/user-pool.ts', exports: { queryOf: 'createLazyQuery' } },
  { file: 'services/coordination/recipes/registry-endpoints.ts', exports: { endpointsOf: 'createEndpointFeed' } },
  { file: 'services/stream/each-of.ts', exports: { eachOf: 'flattenBatches' } },
  { file: 'services/transaction/at/changes.ts', exports: { repairsOf: 'planRepairs' } },
  { file: 'services/transaction/decision.ts', exports: { decisionOf: 'readDecision' } },
  { file: 'tools/testing/conformance/job-fixture.ts', exports: { numbers: 'numberedIds' } },
  { file: 'tools/testing/conformance/journal-fixture.ts', exports: { replayed: 'replayAll' } },
  {
    file: 'tools/testing/conformance/stream/fixture.ts',
    exports: { recordsOf: 'createRecords', dataOf: 'dataOfSize', numbered: 'numberedIds' },
  },
  {
    file: 'replication/consensus/leader-log/node/divergence-checks.ts',
    exports: { divergenceChecksOf: 'createDivergenceChecks' },
  },
  { file: 'replication/merge/replica/records.ts', exports: { recordsOf: 'encodeRecords' } },
  {
    file: 'replication/paxos/multi-paxos/divergence-checks.ts',
    exports: { divergenceChecksOf: 'createDivergenceChecks' },
  },
  { file: 'replication/paxos/register/journal.ts', exports: { checkpointOf: 'encodeCheckpoint' } },
  { file: 'replication/paxos/register/value.ts', exports: { copyOf: 'deepCopy' } },
  { file: 'replication/state/call-result.ts', exports: { valueOf: 'unwrapResult' } },
  { file: 'tools/cli/engines.ts', exports: { engineLocationOf: 'resolveEngineLocation' } },
  { file: 'tools/cli/store/choice.ts', exports: { storeChoice: 'resolveStoreChoice' } },
  { file: 'tools/cli/store/cluster-arguments.ts', exports: { clusterCommand: 'parseClusterCommand' } },
  { file: 'tools/cli/store/connect.ts', exports: { urlOf: 'parseEngineUrl', secretOf: 'loadSecret' } },
  { file: 'tools/cli/store/stateful-set.ts', exports: { podOf: 'parseStatefulSet' } },
  {
    file: 'tools/inspect/cluster.ts',
    exports: { howManyMayFail: 'majorityFaultTolerance', clusterViewOf: 'buildClusterView' },
  },
  { file: 'tools/supervisor/fleet/view.ts', exports: { statusOf: 'toFleetStatus', optionsIn: 'targetOptionsOf' } },
  { file: 'tools/supervisor/rollout/changes.ts', exports: { firstRecord: 'initialChangeRecord' } },
  { file: 'tools/testing/explorer/machine-symmetry.ts', exports: { renameBy: 'createRename' } },
  { file: 'services/transaction/coordinator/errors.ts', exports: { isFinal: 'isNonRetryable' } },
  { file: 'tools/supervisor/rollout/rollout.ts', exports: { judge: 'decideFromVerdicts' } },
  {
    file: 'tools/supervisor/run/processes.ts',
    exports: { processIdOf: 'readProcessId', processTreeOf: 'findProcessTree' },
  },
  { file: 'tools/inspect/version.ts', movedTo: 'base/core/version.ts' },
  { file: 'traffic/rpc/exact-output.ts', movedTo: 'traffic/rpc/compat-exact.ts' },
  {
    file: 'traffic/cache/fleet/dates.ts',
    movedTo: 'base/codec/value-types.ts',
    exports: { packDates: 'packTypes', unpackDates: 'unpackTypes' },
  },
  { file: 'traffic/balancer/layers/server-queue.ts', exports: { waitsFor: 'tagWithWaitKey' } },
  { file: 'io/transport/port.ts', exports: { Port: 'LocalChannel' } },
  { file: 'io/transport/worker/packet.ts', exports: { packetOf: 'createPacket' } },
  { file: 'io/storage/file/backup.ts', exports: { backupSourceOf: 'collectBackupSource' } },
  { file: 'traffic/resilience/fleet/redis-rate-limiter.ts', exports: { redisStoreOf: 'createRedisStore' } },
];
