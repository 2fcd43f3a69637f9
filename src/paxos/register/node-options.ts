import {
  checkNumber,
  checkOptionKeys,
  InvalidOptionError,
  systemSeed,
  type Channel,
  type NodeId,
  type ReportOptions,
} from '../../core/index.js';
import { maxPayloadBytes, setAddresses, type NodeOptions } from '../../host/index.js';
import { checkReporting, resolveNodeOptions } from '../../host/internal.js';
import {
  MAX_MS,
  resolveRegisterOptions,
  type ChangeFunctions,
  type RegisterOptions,
  type ResolvedRegisterOptions,
} from './options.js';

/** Options of a {@link RegisterNode}. */
export interface RegisterNodeOptions<Changes extends ChangeFunctions = ChangeFunctions>
  extends NodeOptions, ReportOptions, Omit<RegisterOptions, 'id' | 'members' | 'changes' | 'changeTimeoutMs'> {
  /**
   * All nodes that hold the registers, by id, with the addresses at which the others reach them (`null` when the transport
   * knows them already). The same on each, for good.
   */
  readonly members: Readonly<Record<NodeId, string | null>>;
  /** The functions by which registers are changed, by name. Each node needs only those that it is asked for. */
  readonly changes: Changes;
  /**
   * After how long a change or read is given up: with outcome `unknown` if it was proposed, else as failed.
   * @defaultValue 10000
   */
  readonly callTimeoutMs?: number;
  /**
   * The same.
   * @deprecated Use `callTimeoutMs`, as for other nodes.
   */
  readonly changeTimeoutMs?: number;
  /**
   * After how many bytes of records the journal is replaced by a checkpoint of all registers; or after as many as the last
   * checkpoint had, if that is more. So the journal takes at most about three times what the registers do, and this.
   * @defaultValue 16 MiB: a restart reads so much in a fraction of a second
   */
  readonly checkpointEveryBytes?: number;
}

const KEYS = `transport journal clock group onError log members changes callTimeoutMs changeTimeoutMs
  checkpointEveryBytes quorums repeatMs backoffMs backOffMs collectEveryMs maxRegisters maxValueBytes maxClients
  maxPendingChanges maxMessageBytes maxUnstoredBytes seed`;

/** {@link RegisterNodeOptions}, checked and complete. */
export interface ResolvedRegisterNodeOptions extends Required<NodeOptions>, ReportOptions {
  readonly registers: ResolvedRegisterOptions;
  readonly channel: Channel;
  readonly checkpointEveryBytes: number;
}

/**
 * Checks options, fills in the defaults, and tells the transport where the members are.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @throws DisjointQuorumsError when a quorum of phase 1 and one of phase 2 have no member in common
 */
export function resolveRegisterNodeOptions(options: RegisterNodeOptions): ResolvedRegisterNodeOptions {
  checkOptionKeys('RegisterNode.open', options, KEYS);
  const node = resolveNodeOptions(options, 'registers');
  const { transport, members } = node;
  const { callTimeoutMs } = options;
  if (callTimeoutMs !== undefined) checkNumber('callTimeoutMs', callTimeoutMs, { min: 1, max: MAX_MS, integer: false });
  const registers = resolveRegisterOptions({
    ...options,
    ...(callTimeoutMs !== undefined && { changeTimeoutMs: callTimeoutMs }),
    id: transport.id,
    members: members.map(({ id }) => id).sort(),
    seed: options.seed ?? systemSeed(),
  });
  const channel = transport.channel(node.group);
  checkFits(registers, channel);
  setAddresses(transport, members);
  const checkpointEveryBytes = checkNumber('checkpointEveryBytes', options.checkpointEveryBytes ?? 16 * 1024 * 1024, {
    min: 1,
  });
  return { ...node, ...checkReporting(options), registers, channel, checkpointEveryBytes };
}

/** What the last change of a client or a member takes in a message. */
const APPLIED_BYTES = 160;

function checkFits(options: ResolvedRegisterOptions, channel: Channel): void {
  const most = maxPayloadBytes(channel) - APPLIED_BYTES * (options.maxClients + options.members.length);
  for (const name of ['maxValueBytes', 'maxMessageBytes'] as const) {
    if (options[name] <= most) continue;
    throw new InvalidOptionError(name, options[name], `at most ${most}, which fits into one message here`);
  }
}
