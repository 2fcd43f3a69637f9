import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, type NumberRange, defaultUpTo, checkBoolean } from '../../core/options.ts';
import { ELECTION_TIMEOUT_MS } from './log-options.ts';

/** The options that the machines of all replicated logs share. */
export interface LogMachineOptions {
  /** The id of this member. */
  readonly id: NodeId;
  /**
   * How long a member waits without hearing from a leader before it starts an election, in milliseconds. Each wait is
   * random, between one and two times this value, so that members rarely start elections together.
   * @defaultValue 1000: ten heartbeat intervals, and far longer than a round trip or a garbage collection pause
   */
  readonly electionTimeoutMs?: number;
  /**
   * How often a leader sends heartbeats, in milliseconds.
   * @defaultValue a tenth of `electionTimeoutMs`, so that a few lost heartbeats do not cause an election
   */
  readonly heartbeatIntervalMs?: number;
  /**
   * Whether a leader answers reads without asking the others while it holds a lease (Ongaro's thesis, section 6.4.1).
   * The lease lasts from a heartbeat that a quorum answered until the earliest time at which another leader could be
   * elected. This saves a round trip, but relies on clocks: they must run at the same rate on all members, within
   * `maxClockDrift`, and keep running while a machine is suspended. Otherwise a read may be stale. This option and
   * `electionTimeoutMs` must be the same on all members.
   * @defaultValue `false`: a read waits for a heartbeat round (ReadIndex), and does not depend on clocks
   */
  readonly leaseReads?: boolean;
  /**
   * By how much the clock of one member may run faster than that of another, as a fraction. Shortens leases.
   * @defaultValue 0.1: far above the real drift of computer clocks, and a lease still lasts for many heartbeat
   * intervals
   */
  readonly maxClockDrift?: number;
  /**
   * The maximum number of bytes of entries handed to the state machine at once.
   * @defaultValue 1 MiB: one batch does not stall the event loop
   */
  readonly maxApplyBytes?: number;
  /**
   * How many reads may wait for confirmation; more are refused.
   * @defaultValue 10000
   */
  readonly maxPendingReads?: number;
  /**
   * How many bytes of committed and durable entries stay in memory for members that lack them; older ones are read from
   * the journal. Entries that all members have are dropped from memory.
   * @defaultValue 64 MiB
   */
  readonly logMemoryBytes?: number;
  /**
   * How many entries before a snapshot stay in the journal for members that lag slightly.
   *
   * @defaultValue 10000, or `maxTrailingEntries` if that is less
   */
  readonly trailingEntries?: number;
  /**
   * The maximum number of entries before a snapshot that are kept for a responding member that still needs them.
   * Sending the snapshot instead would take longer, and the member would never catch up if the log grows faster than
   * snapshots are sent.
   * @defaultValue ten times `trailingEntries`, but at least 100000: a busy log grows by that many entries within
   * seconds
   */
  readonly maxTrailingEntries?: number;
  /**
   * A leader with pending writes steps down if its disk completes no write for this many milliseconds. This lets a
   * member with a working disk take over. A leader whose disk is slow but makes progress stays leader.
   * @defaultValue `electionTimeoutMs`: the time that the other members wait for a leader that has crashed
   */
  readonly stalledWriteMs?: number;
  /**
   * The seed for the random election timeouts. All members may use the same seed.
   * @defaultValue 0; a node picks a random seed
   */
  readonly seed?: number;
  /**
   * A number that differs for each run of the member, so that answers to requests of an earlier run are recognized.
   * @defaultValue 0: derived from `now` at the first read, which is unsafe if the clock repeats that value after a
   * restart. A node picks a random number
   */
  readonly incarnation?: number;
  /**
   * Whether the host's transport delivers the messages to a member in order, as one TCP connection
   * does. A gap is then repaired at once, instead of after a timeout. A wrong value costs only speed.
   * @defaultValue `false`
   */
  readonly ordered?: boolean;
}

/** The options of a machine that its node sets, from the transport. */
export type SetByNode = 'id' | 'ordered';

/** The allowed range of each numeric option. An option without a range must be an integer of at least 1. */
export type OptionRanges<Options> = { readonly [Name in keyof Options]?: NumberRange };

/** The range of an option that is a fraction. */
export const FRACTION: NumberRange = { min: 0, max: 1, integer: false };
const NON_NEGATIVE: NumberRange = { min: 0 };
const TRAILING_ENTRIES = 10_000;

/**
 * Checks the options of a machine and fills in the defaults.
 *
 * @param protocolDefaults - the defaults of the protocol-specific options
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function resolveLogMachineOptions<Options extends LogMachineOptions>(
  options: Options,
  protocolDefaults: Required<Omit<Options, keyof LogMachineOptions>>,
  protocolLimits: OptionRanges<Options>,
): Required<Options> {
  const { electionTimeoutMs = ELECTION_TIMEOUT_MS } = options;
  const defaultTrailing = defaultUpTo(TRAILING_ENTRIES, options.maxTrailingEntries);
  const { trailingEntries = defaultTrailing } = options;
  // The loop below validates each option as a number or a boolean, according to the type of its default here.
  const values = {
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
    heartbeatIntervalMs: electionTimeoutMs / 10,
    leaseReads: false,
    maxClockDrift: 0.1,
    maxApplyBytes: 1024 * 1024,
    maxPendingReads: 10_000,
    logMemoryBytes: 64 * 1024 * 1024,
    trailingEntries: defaultTrailing,
    maxTrailingEntries: Math.max(10 * trailingEntries, 100_000),
    stalledWriteMs: electionTimeoutMs,
    seed: 0,
    incarnation: 0,
    ordered: false,
    ...protocolDefaults,
  } as unknown as Record<string, unknown>;
  const limits: Readonly<Record<string, NumberRange>> = {
    electionTimeoutMs: { min: 1, max: 3_600_000, integer: false },
    heartbeatIntervalMs: { min: 1e-3, max: electionTimeoutMs / 2, integer: false },
    maxClockDrift: FRACTION,
    logMemoryBytes: NON_NEGATIVE,
    trailingEntries: NON_NEGATIVE,
    maxTrailingEntries: { min: trailingEntries },
    stalledWriteMs: { min: 1, integer: false },
    seed: NON_NEGATIVE,
    incarnation: NON_NEGATIVE,
    ...protocolLimits,
  };
  for (const name of Object.keys(values)) {
    const value = (options as unknown as Record<string, unknown>)[name] ?? values[name];
    if (typeof values[name] === 'number') checkNumber(name, value, limits[name] ?? { min: 1 });
    if (name === 'leaseReads') checkBoolean(name, value); // the string 'false' would allow stale reads
    values[name] = value;
  }
  return { id: checkNodeId('id', options.id), ...values } as unknown as Required<Options>;
}
