import { InvalidOptionError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import { formatGpid, type Gpid, type WithGpidOrText } from '../../id/gpid.ts';
import { checkMetadata, type MemberMetadata } from './member.ts';

/** Options of the SWIM membership protocol. Times are in milliseconds. All members should use the same values. */
export interface MembershipProtocolOptions {
  /** The global process id, which identifies this run of the process. Use `localGpid()` from `quorate/id/node`. */
  readonly gpid: Gpid;
  /** The data that this member publishes, such as its version or zone; at most 512 bytes. @defaultValue none */
  readonly metadata?: MemberMetadata;
  /**
   * The network between the members: one machine (`local`), a data centre (`lan`), or the internet (`wan`). Options
   * that you set override the preset.
   *
   * @defaultValue `'lan'`
   */
  readonly preset?: keyof typeof presets;
  /**
   * The interval between pings. Each ping goes to the next member in turn.
   *
   * @defaultValue 1000, as in HashiCorp's memberlist. It is twice a `probeTimeoutMs` that is too long for that
   */
  readonly probeIntervalMs?: number;
  /**
   * How long to wait for the answer to a ping before asking other members to ping too.
   *
   * @defaultValue 500: above the 99th percentile of round-trip times in a data centre. It is half of a
   * `probeIntervalMs` that is too short for that
   */
  readonly probeTimeoutMs?: number;
  /**
   * How many others are asked to ping a member that does not answer.
   * @defaultValue 3, so that one broken link between two members does not count as a failure
   */
  readonly indirectProbes?: number;
  /**
   * Sets the minimum suspicion timeout, which is how long a suspected member has to show that it is alive: this many
   * probe intervals, times log10 of the group size.
   *
   * @defaultValue 4: together with a `maxSuspicionFactor` of 6, this gives twenty times fewer false alarms than plain
   * SWIM
   */
  readonly suspicionMultiplier?: number;
  /**
   * The maximum suspicion timeout, as a multiple of the minimum. It applies while no other member confirms the
   * suspicion.
   * @defaultValue 6, as in the Lifeguard paper
   */
  readonly maxSuspicionFactor?: number;
  /**
   * How many other members must confirm a suspicion to reduce its timeout to the minimum. With 0 the minimum always
   * applies, as in plain SWIM.
   *
   * @defaultValue `suspicionMultiplier` minus 2, as in HashiCorp's memberlist. The Lifeguard paper uses 3
   */
  readonly suspicionConfirmations?: number;
  /**
   * The largest factor by which a slow member lengthens its own probe interval, so that it suspects others less
   * quickly.
   *
   * @defaultValue 8, as in HashiCorp's memberlist. The Lifeguard paper uses 9, and also lengthens the probe timeout
   * (see `stretchTimeout`)
   */
  readonly maxStretch?: number;
  /**
   * Whether a slow member also lengthens its probe timeout.
   * @defaultValue false, as in HashiCorp's memberlist. The Lifeguard paper lengthens the timeout
   */
  readonly stretchTimeout?: boolean;
  /** How often pending updates are gossiped. @defaultValue 200 */
  readonly gossipIntervalMs?: number;
  /** How many members this member sends gossip to in each round. @defaultValue 3 */
  readonly gossipFanout?: number;
  /**
   * How many times a member sends each update: this number times log10 of the group size.
   * @defaultValue 4, as in HashiCorp's memberlist
   */
  readonly retransmitMultiplier?: number;
  /**
   * How often two members compare their full member lists. Above 32 members the interval grows.
   *
   * @defaultValue 30000: the comparison only finds updates that gossip missed, and those are rare
   */
  readonly syncIntervalMs?: number;
  /**
   * How often a seed or a failed member is contacted, so that a partitioned group heals automatically. The larger the
   * share of live members, the less often this happens.
   *
   * @defaultValue 30000, as in HashiCorp's Serf
   */
  readonly healIntervalMs?: number;
  /** How long members that failed or left are remembered. @defaultValue 86400000: one day, as in HashiCorp's Serf */
  readonly forgetAfterMs?: number;
  /** The maximum number of known members, including those that failed or left. @defaultValue 65536 */
  readonly maxMembers?: number;
}

/** The keys of {@link MembershipProtocolOptions}, without `gpid`. */
export const PROTOCOL_KEYS = `metadata preset probeIntervalMs probeTimeoutMs indirectProbes suspicionMultiplier
  maxSuspicionFactor suspicionConfirmations maxStretch stretchTimeout gossipIntervalMs gossipFanout retransmitMultiplier
  syncIntervalMs healIntervalMs forgetAfterMs maxMembers`;

/** Options of a `MembershipMachine`. @group Machine */
export interface MembershipMachineOptions extends MembershipProtocolOptions {
  /** The id of this member. */
  readonly name: NodeId;
  /** The address of this member. @defaultValue none: other members answer this member, but do not connect to it */
  readonly address?: string | null;
  /** The largest message that the transport takes, in bytes. @defaultValue no limit */
  readonly maxMessageBytes?: number;
  /**
   * The maximum size of a message that carries gossip, in bytes.
   * @defaultValue 1000: fits into one datagram together with the transport's overhead
   */
  readonly maxPacketBytes?: number;
  /** The seed of the random number generator. */
  readonly seed: number;
}

/** {@link MembershipMachineOptions}, validated and with defaults applied. */
export interface ResolvedOptions extends Required<Omit<MembershipMachineOptions, 'gpid' | 'preset'>> {
  /** The `gpid` as a string. */
  readonly run: string;
}

/** The option values of each `preset`, where they differ from the defaults. */
export const presets = {
  local: {
    probeTimeoutMs: 200,
    indirectProbes: 1,
    suspicionMultiplier: 3,
    gossipIntervalMs: 100,
    retransmitMultiplier: 2,
    syncIntervalMs: 15_000,
  },
  lan: {},
  wan: {
    probeIntervalMs: 5000,
    probeTimeoutMs: 3000,
    suspicionMultiplier: 6,
    gossipIntervalMs: 500,
    gossipFanout: 4,
    syncIntervalMs: 60_000,
  },
} as const satisfies Readonly<Record<string, Partial<MembershipProtocolOptions>>>;

const DEFAULTS = {
  probeIntervalMs: 1000,
  probeTimeoutMs: 500,
  indirectProbes: 3,
  suspicionMultiplier: 4,
  maxSuspicionFactor: 6,
  maxStretch: 8,
  gossipIntervalMs: 200,
  gossipFanout: 3,
  retransmitMultiplier: 4,
  syncIntervalMs: 30_000,
  healIntervalMs: 30_000,
  forgetAfterMs: 86_400_000,
  maxMembers: 65_536,
} as const;

/** The smallest allowed size limit. A message must fit the largest event, or a member with full metadata. */
const MIN_MESSAGE_BYTES = 900;

/**
 * Checks options and fills in the defaults.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function resolveOptions(options: WithGpidOrText<MembershipMachineOptions>): ResolvedOptions {
  const { preset = 'lan', gpid, name, address = null } = options;
  if (!Object.hasOwn(presets, preset)) throw new InvalidOptionError('preset', preset, "'local', 'lan' or 'wan'");
  const numbers = { ...DEFAULTS, ...presets[preset] } as Record<keyof typeof DEFAULTS, number>;
  for (const option of Object.keys(DEFAULTS) as (keyof typeof DEFAULTS)[]) {
    const isTime = option.endsWith('Ms');
    const min = option === 'indirectProbes' ? 0 : 1;
    numbers[option] = checkNumber(option, options[option] ?? numbers[option], { min, max: 2 ** 40, integer: !isTime });
  }
  if (numbers.probeTimeoutMs >= numbers.probeIntervalMs) {
    const allowed = `less than probeIntervalMs, which is ${numbers.probeIntervalMs}`;
    if (options.probeTimeoutMs === undefined) numbers.probeTimeoutMs = Math.max(1, numbers.probeIntervalMs / 2);
    else if (options.probeIntervalMs === undefined) numbers.probeIntervalMs = 2 * numbers.probeTimeoutMs;
    else throw new InvalidOptionError('probeTimeoutMs', numbers.probeTimeoutMs, allowed);
  }
  const { maxMessageBytes = Infinity, maxPacketBytes = 1000 } = options;
  if (maxMessageBytes !== Infinity) checkNumber('maxMessageBytes', maxMessageBytes, { min: MIN_MESSAGE_BYTES });
  const suspicionConfirmations = options.suspicionConfirmations ?? Math.max(0, numbers.suspicionMultiplier - 2);
  return {
    ...numbers,
    name: checkNodeId('name', name),
    address,
    run: formatGpid(gpid),
    metadata: checkMetadata(options.metadata ?? {}),
    suspicionConfirmations: checkNumber('suspicionConfirmations', suspicionConfirmations, { min: 0 }),
    stretchTimeout: options.stretchTimeout ?? false,
    maxMessageBytes,
    maxPacketBytes: Math.min(
      checkNumber('maxPacketBytes', maxPacketBytes, { min: MIN_MESSAGE_BYTES }),
      maxMessageBytes,
    ),
    seed: checkNumber('seed', options.seed, { min: 0 }),
  };
}
