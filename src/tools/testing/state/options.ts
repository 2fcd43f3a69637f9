import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { ELECTION_TIMEOUT_MS } from '../../../host/log/log-options.ts';
import { RAFT_TUNING_KEYS } from '../../../raft/node-options.ts';
import { RaftNode } from '../../../raft/node.ts';
import type { NodeParts, ReplicaNode, ReplicaOptions } from '../../../replication/state/replica.ts';

/**
 * Options of {@link openTestState}. Options of `openReplica`, such as `snapshotEveryEntries` and `onError`, are passed
 * to the members.
 */
export interface TestStateOptions extends Omit<
  ReplicaOptions,
  | 'state'
  | 'transport'
  | 'journal'
  | 'clock'
  | 'random'
  | 'members'
  | 'group'
  | 'incarnation'
  | 'onRequest'
  | 'revertTo'
> {
  /** Seeds all randomness: the same seed gives the same run. A whole number from 0 to 2^32 - 1. @defaultValue 1 */
  readonly seed?: number;
  /**
   * The wall time before the members start, in milliseconds since the Unix epoch. @defaultValue 2025-01-01T00:00:00Z
   */
  readonly wallMs?: number;
  /** Opens the node of a member, as for `openReplicaOn`: `(parts) => MultiPaxosNode.open(parts)`. @defaultValue Raft */
  readonly openNode?: (
    parts: NodeParts & { readonly members?: Readonly<Record<NodeId, string | null>> },
  ) => Promise<ReplicaNode>;
}

/** Options of {@link openTestCluster}. */
export interface TestClusterOptions extends TestStateOptions {
  /** The ids of the members, or their number (1 to 26) for the ids `a`, `b`, `c` and so on. @defaultValue 3 */
  readonly members?: number | readonly NodeId[];
}

/** {@link TestClusterOptions}, validated and with defaults applied. */
export interface Settings extends Required<
  Pick<TestStateOptions, 'seed' | 'wallMs' | 'electionTimeoutMs' | 'openNode'>
> {
  readonly ids: readonly NodeId[];
  /** The options as they were passed. Each member validates those that it uses. */
  readonly options: TestStateOptions;
}

const KEYS =
  `${RAFT_TUNING_KEYS} callTimeoutMs maxWatches maxSessions sessionTimeoutMs onError log onWarning wallMs openNode` as const;
const LETTERS = 'abcdefghijklmnopqrstuvwxyz';

/**
 * Validates the options of a test cluster, and applies the defaults.
 *
 * @param functionName - the name of the public function, for error messages
 * @throws InvalidOptionError
 */
export function checkSettings(functionName: string, options: TestClusterOptions): Settings {
  checkOptionKeys(functionName, options, KEYS);
  const { members = 3, seed = 1, wallMs = 1_735_689_600_000, electionTimeoutMs = ELECTION_TIMEOUT_MS } = options;
  return {
    ids: checkIds(members),
    seed: checkNumber('seed', seed, { min: 0, max: 2 ** 32 - 1 }),
    wallMs: checkNumber('wallMs', wallMs, { min: 0, max: 2 ** 47 }),
    electionTimeoutMs: checkNumber('electionTimeoutMs', electionTimeoutMs, { min: 1, integer: false }),
    openNode: options.openNode ?? ((parts) => RaftNode.open(parts)),
    options,
  };
}

function checkIds(members: number | readonly NodeId[]): readonly NodeId[] {
  if (typeof members === 'number') return [...LETTERS.slice(0, checkNumber('members', members, { min: 1, max: 26 }))];
  if (members.length === 0) {
    throw new InvalidOptionError('members', members, "a number, or a list of ids such as ['a', 'b', 'c']");
  }
  const ids = members.map((id: NodeId) => checkNodeId('an id in members', id));
  const duplicate = ids.find((id, at) => ids.indexOf(id) < at);
  if (duplicate !== undefined) throw new InvalidOptionError('an id in members', duplicate, 'in the list only once');
  return ids;
}
