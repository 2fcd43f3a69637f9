import { defaultUpTo } from '../../../core/options.ts';
import { systemSeed } from '../../../core/system.ts';
import type { Channel } from '../../../core/transport.ts';
import type { ProtocolName } from '../../../host/consensus/protocol-names.ts';
import { groupChannelName, resolveSizeOption, maxPayloadBytes } from '../../../host/driver/group.ts';
import type { ForwardOptions } from '../../../host/forwarding/options.ts';
import {
  resolveLogNodeOptions,
  type LogNodeOptions,
  type ResolvedLogNodeOptions,
} from '../../../host/log/log-options.ts';
import type { AnyStateMachine, StateMachine } from '../../../host/log/state-machine.ts';
import { leaderLogCodec } from '../message-codec.ts';
import type { LeaderLogOptions, ResolvedLeaderLogOptions } from '../options.ts';
import { resolveFailback, type FailbackOptions } from './failback.ts';

/** The options that the nodes of Raft, Zab and primary-backup share, besides those of their machines. */
export interface LeaderLogNodeOptions<Result = unknown, Machine = StateMachine<Result>>
  extends LogNodeOptions<Result, Machine>, ForwardOptions {
  /**
   * How many entries before the snapshot are kept for followers that lag slightly.
   * @defaultValue a tenth of `snapshotEveryEntries`
   */
  readonly trailingEntries?: number;
  /**
   * Names a preferred leader. Any other leader transfers leadership to it, once it has caught up and stayed healthy
   * for `afterMs`. Must be the same on all members. A failed transfer is reported, and tried again after at least 30
   * election timeouts.
   * @defaultValue none: a leader stays until it fails or stops
   */
  readonly failback?: FailbackOptions;
}

/** The names of the options for the leader's flow control, separated by spaces. */
export const FLOW_CONTROL_KEYS =
  'maxAppendBytes maxInflightAppends maxInflightBytes maxUncommittedBytes snapshotChunkBytes';

/** The options of a node, validated and with all defaults filled in. */
export interface ResolvedNodeOptions<Result, Tuning = ResolvedLeaderLogOptions> extends ResolvedLogNodeOptions<Result> {
  readonly protocol: ProtocolName;
  /** The options of the node's machine. */
  readonly tuning: Tuning;
  readonly channel: Channel;
  readonly forwardProposals: boolean;
  readonly failback: Required<FailbackOptions> | null;
}

/**
 * Validates a node's options and fills in the defaults.
 * @param resolve - validates the machine's options
 * @throws InvalidOptionError
 */
export function resolveLeaderLogNodeOptions<
  Result,
  Options extends LeaderLogOptions,
  Tuning extends ResolvedLeaderLogOptions,
>(
  protocol: ProtocolName,
  options: LeaderLogNodeOptions<Result, AnyStateMachine<Result>> &
    NoInfer<Omit<Options, 'id'>> &
    Omit<LeaderLogOptions, 'id'>,
  resolve: (options: Options) => Tuning,
): ResolvedNodeOptions<Result, Tuning> {
  const nodeOptions = resolveLogNodeOptions(options, protocol.toLowerCase());
  const machineOptions = resolve({
    trailingEntries: defaultUpTo(Math.floor(nodeOptions.snapshotEveryEntries / 10), options.maxTrailingEntries),
    ...options,
    id: options.transport.id,
    seed: options.seed ?? systemSeed(),
    incarnation: options.incarnation ?? systemSeed(),
  } as LeaderLogOptions as Options);
  // The channel name includes the protocol, to keep out a member that is misconfigured with another protocol. Such a
  // member would understand the shared replication messages, but could not take part in elections.
  const channelName =
    protocol === 'Raft' ? nodeOptions.group : groupChannelName(nodeOptions.group, protocol.toLowerCase());
  const channel = options.transport.channel(channelName, { codec: leaderLogCodec(), hasFlowControl: true });
  const tuning = {
    ...machineOptions,
    ordered: channel.supports.ordered,
    maxAppendBytes: resolveSizeOption('maxAppendBytes', options, machineOptions, maxPayloadBytes(channel)),
    snapshotChunkBytes: resolveSizeOption('snapshotChunkBytes', options, machineOptions, maxPayloadBytes(channel)),
  };
  const forwardProposals = options.forwardProposals ?? false;
  const failback = resolveFailback(options.failback, tuning.electionTimeoutMs);
  return { ...nodeOptions, protocol, tuning, channel, forwardProposals, failback };
}
