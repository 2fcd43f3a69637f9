import { InvalidOptionError } from '../../base/core/errors.js';
import { checkNodeId, type NodeId } from '../../base/core/node-id.js';
import { checkBoolean, checkNumber, checkOptions } from '../../base/core/options.js';
import { formatGpid, type Gpid } from '../../base/id/gpid.js';
import { checkMetadata, type MemberMetadata } from './member.js';

/** Options of the protocol. Times are in milliseconds. All members should have the same ones. */
export interface MembershipProtocolOptions {
  /** This run of this process: `localGpid()` of `quorate/id/node`. */
  readonly gpid: Gpid;
  /** What this member says of itself, such as its version or zone; at most 512 bytes. @defaultValue nothing */
  readonly metadata?: MemberMetadata;
  /**
   * What lies between the members: this machine (`local`), a data centre (`lan`), or the internet (`wan`). Other options come before
   * what it says.
   *
   * @defaultValue `'lan'`
   */
  readonly preset?: keyof typeof presets;
  /** How often a member is pinged, one after the other. @defaultValue 1000: as memberlist */
  readonly probeIntervalMs?: number;
  /** How long an answer may take before others are asked to ping, too. @defaultValue 500: above the 99th percentile of a data centre */
  readonly probeTimeoutMs?: number;
  /** How many others are asked to ping a member that does not answer. @defaultValue 3: one broken link between two members is no failure */
  readonly indirectProbes?: number;
  /**
   * How many intervals a suspected member has at least to say that it lives, times the decimal logarithm of the size of the group.
   *
   * @defaultValue 4: with six times that at most, twenty times fewer false alarms than plain SWIM
   */
  readonly suspicionMultiplier?: number;
  /** How many times the least time it has while nobody else suspects it. @defaultValue 6: as Lifeguard */
  readonly maxSuspicionFactor?: number;
  /**
   * How many other members must suspect it, too, until it has only the least time. With 0 it always has the least time, as in plain SWIM.
   *
   * @defaultValue `suspicionMultiplier` less 2: as memberlist; the paper on Lifeguard has 3
   */
  readonly suspicionConfirmations?: number;
  /**
   * By how much a member that is slow itself stretches its interval at most: it is then slow to accuse others.
   *
   * @defaultValue 8: as memberlist; the paper on Lifeguard has 9, and `stretchTimeout`
   */
  readonly maxStretch?: number;
  /** Whether a member that is slow itself stretches its timeout, too. @defaultValue false: as memberlist; the paper does */
  readonly stretchTimeout?: boolean;
  /** How often news is sent, while there is some. @defaultValue 200 */
  readonly gossipIntervalMs?: number;
  /** To how many members it goes each time. @defaultValue 3 */
  readonly gossipFanout?: number;
  /** How often a member sends the same news, times the decimal logarithm of the size of the group. @defaultValue 4: as memberlist */
  readonly retransmitMultiplier?: number;
  /**
   * How often two members compare all that they know. Above 32 members it is less often.
   *
   * @defaultValue 30000: it finds what gossip has missed, which is rare
   */
  readonly syncIntervalMs?: number;
  /**
   * How often a seed or a failed member is tried, so that a group that was cut in two becomes one by itself. The larger the part of
   * the group that is there, the less often.
   *
   * @defaultValue 30000: as serf
   */
  readonly healIntervalMs?: number;
  /** How long those that failed or left are remembered. @defaultValue 86400000: a day, as serf */
  readonly forgetAfterMs?: number;
  /** How many members are known at most, with those that failed or left. @defaultValue 65536 */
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
  /** Where others reach it. @defaultValue none: others answer it, and do not dial */
  readonly address?: string | null;
  /** The largest message that the transport takes, in bytes. @defaultValue no limit */
  readonly maxMessageBytes?: number;
  /** How large messages with news may become, in bytes. @defaultValue 1000: fits into a datagram with what transports add */
  readonly maxPacketBytes?: number;
  /** Determines all that is drawn at random. */
  readonly seed: number;
}

/** {@link MembershipMachineOptions}, checked and complete. */
export interface ResolvedOptions extends Required<Omit<MembershipMachineOptions, 'gpid' | 'preset'>> {
  readonly run: string;
}

/** How the options of other networks differ from the defaults. */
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

/** What a message needs at least: with the longest event, or a member with all its metadata. */
const LEAST_MESSAGE_BYTES = 900;

/**
 * Checks options and fills in the defaults.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function resolveOptions(options: MembershipMachineOptions): ResolvedOptions {
  const { preset = 'lan', gpid, name, address = null } = checkOptions('options', options, 'an object with a gpid');
  if (typeof preset !== 'string' || !Object.hasOwn(presets, preset))
    throw new InvalidOptionError('preset', preset, "'local', 'lan' or 'wan'");
  if (typeof gpid !== 'object' || (gpid as Gpid | null) === null)
    throw new InvalidOptionError('gpid', gpid, 'a Gpid, such as localGpid() of quorate/id/node returns');
  const numbers = { ...DEFAULTS, ...presets[preset] } as Record<keyof typeof DEFAULTS, number>;
  for (const option of Object.keys(DEFAULTS) as (keyof typeof DEFAULTS)[]) {
    const isTime = option.endsWith('Ms');
    const min = option === 'indirectProbes' ? 0 : 1;
    numbers[option] = checkNumber(option, options[option] ?? numbers[option], { min, max: 2 ** 40, integer: !isTime });
  }
  if (numbers.probeTimeoutMs >= numbers.probeIntervalMs) {
    const allowed = `less than probeIntervalMs, which is ${numbers.probeIntervalMs}`;
    throw new InvalidOptionError('probeTimeoutMs', numbers.probeTimeoutMs, allowed);
  }
  const { maxMessageBytes = Infinity, maxPacketBytes = 1000 } = options;
  if (maxMessageBytes !== Infinity) checkNumber('maxMessageBytes', maxMessageBytes, { min: LEAST_MESSAGE_BYTES });
  const suspicionConfirmations = options.suspicionConfirmations ?? Math.max(0, numbers.suspicionMultiplier - 2);
  return {
    ...numbers,
    name: checkNodeId('name', name),
    address,
    run: formatGpid(gpid),
    metadata: checkMetadata(options.metadata ?? {}),
    suspicionConfirmations: checkNumber('suspicionConfirmations', suspicionConfirmations, { min: 0 }),
    stretchTimeout: checkBoolean('stretchTimeout', options.stretchTimeout ?? false),
    maxMessageBytes,
    maxPacketBytes: Math.min(
      checkNumber('maxPacketBytes', maxPacketBytes, { min: LEAST_MESSAGE_BYTES }),
      maxMessageBytes,
    ),
    seed: checkNumber('seed', options.seed, { min: 0 }),
  };
}
