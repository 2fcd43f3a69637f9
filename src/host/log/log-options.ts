import type { FixedMembers } from '../../core/members.ts';
import { checkBoolean, checkNumber } from '../../core/options.ts';
import type { ReportOptions } from '../../core/report.ts';
import { checkStateMachine } from '../driver/check-methods.ts';
import { newIdentity } from '../driver/group.ts';
import type { Member } from '../driver/members.ts';
import { resolveNodeOptions, type NodeOptions, resolveReporting, type Reporting } from '../driver/node-options.ts';
import type { ClusterLink } from './cluster-link.ts';
import { skipApplied } from './on-disk.ts';
import type { AnyStateMachine, StateMachine } from './state-machine.ts';

/**
 * The default `electionTimeoutMs` of every protocol. The default call timeout, heartbeat interval and `stalledWriteMs`
 * derive from it.
 */
export const ELECTION_TIMEOUT_MS = 1000;

/** The options that the nodes of all replicated logs share. */
export interface LogNodeOptions<Result = unknown, Machine = StateMachine<Result>> extends NodeOptions, ReportOptions {
  /** The state machine that committed commands are applied to. `open` takes an {@link AnyStateMachine}. */
  readonly stateMachine: Machine;
  /**
   * The initial members' ids and addresses (`null` if the transport knows them). Give each the same list. Used only
   * while the journal is empty. With `join` or `rejoin`: this server, and the members that it asks to add it.
   * @defaultValue none: a node with an empty journal then waits until a leader adds it
   */
  readonly members?: FixedMembers;
  /**
   * Whether the cluster is being bootstrapped, that is, started for the very first time. Normally an initial member
   * with an empty journal checks with the others first, so more than a majority must be up once (all three of three).
   * This keeps a member that lost its journal from returning as if it were new. With `true`, a majority is enough to
   * start. Use it only on the first start, when not all members can be up, and only if you are sure that no journal was
   * lost.
   * @defaultValue `false`
   */
  readonly newCluster?: boolean;
  /**
   * How long a proposal or read may stay undecided before it rejects with outcome `unknown`, in milliseconds. Also how
   * long a new voter may be silent before a membership change times out.
   * @defaultValue ten election timeouts: time for several elections
   */
  readonly callTimeoutMs?: number;
  /**
   * The number of applied entries that triggers a snapshot and log compaction; 0 for never. Above 10,000 entries or
   * 32 MiB, members start up to a quarter earlier, so that they rarely take snapshots at the same time.
   * @defaultValue 100000: replaying that many entries takes a fraction of a second
   */
  readonly snapshotEveryEntries?: number;
  /**
   * The number of bytes of applied commands that triggers a snapshot, unless `snapshotEveryEntries` is reached first; 0
   * for never. Also limits the bytes of entries that are kept before a snapshot.
   * @defaultValue 256 MiB: a restart reads that much log in a second or two
   */
  readonly snapshotEveryBytes?: number;
}

/** The options of a log that replicas and members pass on to their node. */
export const LOG_TUNING_KEYS = `members newCluster snapshotEveryEntries snapshotEveryBytes electionTimeoutMs
  heartbeatIntervalMs leaseReads maxClockDrift maxApplyBytes maxPendingReads logMemoryBytes trailingEntries
  maxTrailingEntries stalledWriteMs seed`;

/** The option names that all log nodes accept in addition to {@link LOG_TUNING_KEYS}. */
export const LOG_NODE_KEYS = 'transport journal stateMachine clock group callTimeoutMs incarnation onError log';

/** {@link LogNodeOptions}, validated and with defaults filled in. @group Inner */
export interface ResolvedLogNodeOptions<Result> extends Required<NodeOptions>, Reporting {
  readonly members: readonly Member[];
  readonly stateMachine: StateMachine<Result>;
  readonly newCluster: boolean;
  /** The identity to give the journal if the journal is new. */
  readonly identity: string;
  readonly callTimeoutMs: number;
  readonly snapshotEveryEntries: number;
  readonly snapshotEveryBytes: number;
  /** Absent if the protocol has neither joining nor forwarded membership changes. @internal */
  readonly clusterLink?: ClusterLink;
}

/** The options needed to bootstrap a blank node as an initial member. */
export type BootstrapOptions = Pick<ResolvedLogNodeOptions<unknown>, 'members' | 'identity' | 'newCluster'>;

/**
 * Checks options and fills in the defaults.
 *
 * @param protocol - the default name of the group
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function resolveLogNodeOptions<Result>(
  options: LogNodeOptions<Result, AnyStateMachine<Result>> & { readonly electionTimeoutMs?: number },
  protocol: string,
): ResolvedLogNodeOptions<Result> {
  const node = resolveNodeOptions(options, protocol, true);
  const { stateMachine } = options;
  checkStateMachine(stateMachine);
  const durationRange = { min: 1, integer: false };
  const upToOneHour = { ...durationRange, max: 3_600_000 };
  const electionTimeoutMs = checkNumber(
    'electionTimeoutMs',
    options.electionTimeoutMs ?? ELECTION_TIMEOUT_MS,
    upToOneHour,
  );
  return {
    ...node,
    ...resolveReporting(options),
    // Cast to the public `StateMachine` type. The functions in snapshot-contract.ts also accept the other forms of
    // `AnyStateMachine`.
    stateMachine: skipApplied(stateMachine) as StateMachine<Result>,
    newCluster: checkBoolean('newCluster', options.newCluster ?? false),
    identity: newIdentity(node.transport.id),
    callTimeoutMs: checkNumber('callTimeoutMs', options.callTimeoutMs ?? 10 * electionTimeoutMs, durationRange),
    snapshotEveryEntries: checkNumber('snapshotEveryEntries', options.snapshotEveryEntries ?? 100_000, { min: 0 }),
    snapshotEveryBytes: checkNumber('snapshotEveryBytes', options.snapshotEveryBytes ?? 256 * 1024 * 1024, { min: 0 }),
  };
}
