import { checkBoolean, checkOptionKeys } from '../../base/core/options.js';
import { systemSeed } from '../../base/core/system.js';
import type { Channel } from '../../base/core/transport.js';
import { checkFits, maxPayloadBytes } from '../../io/driver/group.js';
import {
  LOG_NODE_KEYS,
  LOG_TUNING_KEYS,
  resolveLogNodeOptions,
  type LogNodeOptions,
  type ResolvedLogNodeOptions,
} from '../log/log-options.js';
import { raftCodec } from './message-codec.js';
import { resolveOptions, type RaftOptions, type ResolvedRaftOptions } from './options.js';

/** Options of a {@link RaftNode}. */
export interface RaftNodeOptions<Result = unknown> extends Omit<RaftOptions, 'id'>, LogNodeOptions<Result> {
  /**
   * How many entries behind the snapshot are kept all the same, for followers that are a little behind.
   * @defaultValue a tenth of `snapshotEveryEntries`
   */
  readonly trailingEntries?: number;
  /**
   * Whether servers that do not lead pass proposals on to the one that does. The same on all members. A proposal that was
   * passed on and is not answered has outcome `unknown` more often than one that is refused at once with the name of the
   * leader; and its result must survive the codec of the transport.
   * @defaultValue `false`: callers learn who leads, and save the detour for what follows
   */
  readonly forwardProposals?: boolean;
}

/** The options that replicas and members pass on to their node. */
export const RAFT_TUNING_KEYS = `${LOG_TUNING_KEYS} preVote checkQuorum electionPriority maxAppendBytes
  maxInflightAppends maxInflightBytes maxUncommittedBytes snapshotChunkBytes` as const;

/** {@link RaftNodeOptions}, checked and complete. */
export interface ResolvedNodeOptions<Result> extends ResolvedLogNodeOptions<Result> {
  readonly raft: ResolvedRaftOptions;
  readonly channel: Channel;
  readonly forwardProposals: boolean;
}

/** @throws InvalidOptionError */
export function resolveNodeOptions<Result>(options: RaftNodeOptions<Result>): ResolvedNodeOptions<Result> {
  checkOptionKeys('RaftNode.open', options, `${RAFT_TUNING_KEYS} ${LOG_NODE_KEYS} forwardProposals`);
  const node = resolveLogNodeOptions(options, 'raft');
  const raft = resolveOptions({
    trailingEntries: Math.floor(node.snapshotEveryEntries / 10),
    ...options,
    id: options.transport.id,
    seed: options.seed ?? systemSeed(),
    incarnation: options.incarnation ?? systemSeed(),
  });
  const channel = options.transport.channel(node.group, { codec: raftCodec() });
  checkFits('maxAppendBytes', raft.maxAppendBytes, maxPayloadBytes(channel));
  checkFits('snapshotChunkBytes', raft.snapshotChunkBytes, maxPayloadBytes(channel));
  const forwardProposals = checkBoolean('forwardProposals', options.forwardProposals ?? false);
  return { ...node, raft, channel, forwardProposals };
}
