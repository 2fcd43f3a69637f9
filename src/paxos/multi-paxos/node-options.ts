import { InvalidOptionError } from '../../core/errors.ts';
import { checkOptionKeys, defaultUpTo } from '../../core/options.ts';
import { systemSeed } from '../../core/system.ts';
import type { Channel } from '../../core/transport.ts';
import { JOIN_KEYS, type JoinOptions } from '../../host/cluster/open.ts';
import { resolveSizeOption, maxPayloadBytes } from '../../host/driver/group.ts';
import type { ForwardOptions } from '../../host/forwarding/options.ts';
import type { SetByNode } from '../../host/log/log-machine-options.ts';
import {
  LOG_NODE_KEYS,
  LOG_TUNING_KEYS,
  resolveLogNodeOptions,
  type LogNodeOptions,
  type ResolvedLogNodeOptions,
} from '../../host/log/log-options.ts';
import type { AnyStateMachine, StateMachine } from '../../host/log/state-machine.ts';
import { flexible } from '../../quorum/pairs.ts';
import { multiPaxosCodec } from './message-codec.ts';
import { resolveOptions, type MultiPaxosOptions, type ResolvedMultiPaxosOptions } from './options.ts';

/** Options of a {@link MultiPaxosNode}. */
export interface MultiPaxosNodeOptions<Result = unknown, Machine = StateMachine<Result>>
  extends Omit<MultiPaxosOptions, SetByNode>, LogNodeOptions<Result, Machine>, JoinOptions, ForwardOptions {
  /**
   * How many entries before the snapshot are kept for members that lag slightly.
   * @defaultValue a tenth of `snapshotEveryEntries`
   */
  readonly trailingEntries?: number;
}

const OPTION_KEYS =
  `${LOG_TUNING_KEYS} ${LOG_NODE_KEYS} ${JOIN_KEYS} quorums maxAcceptBytes maxOpenBytes forwardProposals` as const;

/** {@link MultiPaxosNodeOptions} after validation, with the defaults filled in. */
export interface ResolvedNodeOptions<Result> extends ResolvedLogNodeOptions<Result> {
  readonly paxos: ResolvedMultiPaxosOptions;
  readonly channel: Channel;
  readonly forwardProposals: boolean;
}

/**
 * Validates a node's options and fills in the defaults.
 * @throws InvalidOptionError
 */
export function resolveNodeOptions<Result>(
  options: MultiPaxosNodeOptions<Result, AnyStateMachine<Result>>,
): ResolvedNodeOptions<Result> {
  checkOptionKeys('MultiPaxosNode.open', options, OPTION_KEYS);
  const node = resolveLogNodeOptions(options, 'multi-paxos');
  const paxos = resolveOptions({
    trailingEntries: defaultUpTo(Math.floor(node.snapshotEveryEntries / 10), options.maxTrailingEntries),
    ...options,
    id: options.transport.id,
    seed: options.seed ?? systemSeed(),
    incarnation: options.incarnation ?? systemSeed(),
    ...(options.quorums === undefined ? {} : { quorums: checkedQuorums(options.quorums) }),
  });
  const channel = options.transport.channel(node.group, { codec: multiPaxosCodec(), hasFlowControl: true });
  const maxAcceptBytes = resolveSizeOption('maxAcceptBytes', options, paxos, maxPayloadBytes(channel));
  const { ordered } = channel.supports;
  return {
    ...node,
    paxos: { ...paxos, maxAcceptBytes, ordered },
    channel,
    forwardProposals: options.forwardProposals ?? false,
  };
}

type Quorums = ResolvedMultiPaxosOptions['quorums'];

/** Wraps the user's `quorums` to validate each result, which may be plain data. The machine does not check quorums. */
function checkedQuorums(quorums: Quorums): Quorums {
  return (voters) => {
    const { phase1, phase2 } = flexible(quorums(voters));
    const nonVoter = [...phase1.members, ...phase2.members].find((id) => !voters.includes(id));
    if (nonVoter === undefined) return { phase1, phase2 };
    throw new InvalidOptionError('a member in quorums', nonVoter, `one of the voters: ${voters.join()}`);
  };
}
