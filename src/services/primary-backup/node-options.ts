import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import type { SetByNode } from '../../host/log/log-machine-options.ts';
import { LOG_NODE_KEYS } from '../../host/log/log-options.ts';
import type { AnyStateMachine, StateMachine } from '../../host/log/state-machine.ts';
import {
  FLOW_CONTROL_KEYS,
  resolveLeaderLogNodeOptions,
  type LeaderLogNodeOptions,
  type ResolvedNodeOptions,
} from '../../raft/leader-log/node/options.ts';
import { checkKey } from '../coordination/checks.ts';
import type { CoordinationStore } from '../coordination/store.ts';
import {
  usesAckCount,
  minCopies,
  resolveOptions,
  type PrimaryBackupOptions,
  type ResolvedPrimaryBackupOptions,
} from './options.ts';

/** Options of a {@link PrimaryBackupNode}. */
export interface PrimaryBackupNodeOptions<Result = unknown, Machine = StateMachine<Result>>
  extends Omit<PrimaryBackupOptions, SetByNode | 'trailingEntries'>, LeaderLogNodeOptions<Result, Machine> {
  /**
   * The store that keeps the epoch and the in-sync set. It must be linearizable, give fencing tokens, and not run on
   * this cluster's members. The node does not close the store.
   */
  readonly store: CoordinationStore;
  /**
   * The key of the cluster's record in the store. Use the same key on all members, and a different key for each
   * cluster.
   */
  readonly key: string;
  /**
   * How long a request to the store may take, in milliseconds.
   *
   * @defaultValue two election timeouts
   */
  readonly storeTimeoutMs?: number;
}

/** The option names that the synchronous and the asynchronous node share. */
export const KEYS =
  `${LOG_NODE_KEYS} ${FLOW_CONTROL_KEYS} members newCluster snapshotEveryEntries snapshotEveryBytes electionTimeoutMs
  heartbeatIntervalMs electionPriority maxApplyBytes maxPendingReads logMemoryBytes trailingEntries maxTrailingEntries stalledWriteMs seed
  store key storeTimeoutMs minInSync maxLagMs failover failback` as const;

/** {@link PrimaryBackupNodeOptions} after validation, with the defaults filled in. */
export interface Settings<Result> extends ResolvedNodeOptions<Result, ResolvedPrimaryBackupOptions> {
  readonly store: CoordinationStore;
  readonly key: string;
  readonly storeTimeoutMs: number;
}

/**
 * Validates a node's options, including the store's guarantees, and fills in the defaults.
 * @throws InvalidOptionError; QuorateError with code `no-fencing`
 */
export function resolveNodeOptions<Result>(
  options: PrimaryBackupNodeOptions<Result, AnyStateMachine<Result>>,
): Settings<Result> {
  const node = resolveLeaderLogNodeOptions('primary-backup', options, resolveOptions);
  const { store, storeTimeoutMs = 2 * node.tuning.electionTimeoutMs } = options;
  requireSafeStore(store);
  if (typeof options.key !== 'string' || options.key === '')
    throw new InvalidOptionError('key', options.key, "a key for the record in the store, such as 'orders/primary'");
  checkEnoughMembers(node);
  return {
    ...node,
    store,
    key: checkKey(store, options.key),
    storeTimeoutMs: checkNumber('storeTimeoutMs', storeTimeoutMs, { min: 1, integer: false }),
  };
}

/** Requires a linearizable store with fencing tokens. @throws QuorateError with code `no-fencing` */
export function requireSafeStore({ engine, caps }: CoordinationStore): void {
  if (caps.fencing !== 'none' && caps.linearizable) return;
  const detail = caps.fencing === 'none' ? 'may lose writes, and gives no fencing tokens' : 'is not linearizable';
  const why = 'two members could become the primary, or the new primary could lack acknowledged commands';
  throw new QuorateError(
    'no-fencing',
    `the store ${engine} ${detail}: ${why}; use another engine, such as etcd or PostgreSQL`,
  );
}

function checkEnoughMembers({
  members: { length },
  tuning,
}: ResolvedNodeOptions<unknown, ResolvedPrimaryBackupOptions>): void {
  if (length === 0 || minCopies(tuning) <= length) return;
  if (usesAckCount(tuning))
    throw new InvalidOptionError('acks', tuning.acks, `at most ${length - 1}, the number of backups among the members`);
  throw new InvalidOptionError('minInSync', tuning.minInSync, `at most ${length}, the number of members`);
}
