/**
 * The wire messages of heartbeats. A "run" is one incarnation of a process, from start to exit. It is identified by a
 * gpid (global process id).
 */
import { InvalidOptionError } from '../../core/errors.ts';
import { isPlain } from '../../core/is-plain.ts';

/** A message between a process and its monitors. @group Machine */
export type HeartbeatMessage =
  | Heartbeat
  | Stopping
  /** Asks for a heartbeat, because the next scheduled one may be hours away. */
  | { readonly type: 'request' }
  /** Announces that the sender has stopped sending heartbeats to this peer. */
  | { readonly type: 'silence' };

/** A heartbeat, which shows that this run of the sender is alive. @group Machine */
export interface Heartbeat {
  readonly type: 'beat';
  /** The sender's gpid, as a string. */
  readonly run: string;
  /**
   * The number of intervals from the start of the run until this heartbeat was due. A gap means that a heartbeat was
   * lost or never sent.
   */
  readonly sequence: number;
  /** When the heartbeat was sent, in milliseconds of the sender's monotonic clock. Only differences are meaningful. */
  readonly sentAt: number;
  /** The sender's heartbeat interval, in milliseconds. */
  readonly intervalMs: number;
  /** How busy the sender is, on its own scale. */
  readonly load?: number;
  /** The sender's metadata. */
  readonly metadata?: HeartbeatMetadata;
  /**
   * Set on a heartbeat that is sent outside the schedule, as to a new peer: the milliseconds since `sequence` was due.
   * Detectors do not learn from its arrival time.
   */
  readonly offsetMs?: number;
  /**
   * If `true`, the sender will notify the receiver when it stops or withholds heartbeats. Until then, any message from
   * the sender shows that it is alive.
   */
  readonly announcesSilence?: boolean;
}

/** Announces that this run stops on purpose, and sends no more heartbeats. */
export interface Stopping {
  readonly type: 'stopping';
  readonly run: string;
}

/** Strings that a process sends with each heartbeat, such as its version or its zone. */
export type HeartbeatMetadata = Readonly<Record<string, string>>;

/** The maximum number of entries in heartbeat metadata. */
export const MAX_METADATA_ENTRIES = 32;
/**
 * The maximum total length of the names and values in heartbeat metadata, so that a heartbeat with ASCII metadata fits
 * in a datagram. If a heartbeat is too large for its transport, `Heartbeats` warns and sends it without the metadata.
 */
export const MAX_METADATA_CHARACTERS = 512;

/** The longest heartbeat interval: one day. */
export const MAX_INTERVAL_MS = 86_400_000;
/**
 * How far a heartbeat's arrival may be from the time that its sequence number implies, unless its interval is long. A
 * minute exceeds usual network delays, and limits how long a bogus high number can make real heartbeats look stale.
 */
export const MAX_SKEW_MS = 60_000;
/** The maximum uptime that a sender may claim: about 1,000 years. Within it, times are exact to 0.01 ms. */
const MAX_AGE_MS = 2 ** 45;
/** An upper bound on the length of a gpid string. */
const MAX_RUN_LENGTH = 96;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Parses an untrusted value into a new message, dropping unknown fields. Returns `undefined` if it is not a valid
 * message. The gpid in `run` is validated later, and only once.
 *
 * @group Machine
 */
export function parseMessage(value: unknown): HeartbeatMessage | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const { type, run } = value as Fields;
  if (type === 'request' || type === 'silence') return { type };
  if (typeof run !== 'string' || run.length === 0 || run.length > MAX_RUN_LENGTH) return undefined;
  // Previous release: 1.1.0 sends a heartbeat that is far behind its schedule as `late-beat`.
  if (type === 'beat' || type === 'late-beat') return parseBeat(run, value as Fields);
  return type === 'stopping' ? { type, run } : undefined;
}

function parseBeat(run: string, fields: Fields): Heartbeat | undefined {
  const { sequence, sentAt, intervalMs, load, metadata, offsetMs, announcesSilence } = fields;
  if (typeof sequence !== 'number' || typeof sentAt !== 'number' || typeof intervalMs !== 'number') return undefined;
  if (!(intervalMs >= 1 && intervalMs <= MAX_INTERVAL_MS) || !Number.isFinite(sentAt)) return undefined;
  if (!Number.isSafeInteger(sequence) || sequence < 0 || sequence * intervalMs > MAX_AGE_MS) return undefined;
  if (load !== undefined && !Number.isFinite(load)) return undefined;
  if (metadata !== undefined && !isMetadata(metadata)) return undefined;
  const beat = newHeartbeat({ run, sequence, sentAt, intervalMs }, load as number | undefined, metadata);
  if (typeof announcesSilence === 'boolean') beat.announcesSilence = announcesSilence;
  if (Number.isFinite(offsetMs)) beat.offsetMs = offsetMs as number;
  return beat;
}

/**
 * Creates a heartbeat from object literals. Objects built by spreading are ten times as slow to read (measured on Node
 * 20).
 */
export function newHeartbeat(
  { run, sequence, sentAt, intervalMs }: Pick<Heartbeat, 'run' | 'sequence' | 'sentAt' | 'intervalMs'>,
  load?: number,
  metadata?: HeartbeatMetadata,
): { -readonly [Field in keyof Heartbeat]: Heartbeat[Field] } {
  if (load === undefined) {
    if (metadata === undefined) return { type: 'beat', run, sequence, sentAt, intervalMs };
    return { type: 'beat', run, sequence, sentAt, intervalMs, metadata };
  }
  if (metadata === undefined) return { type: 'beat', run, sequence, sentAt, intervalMs, load };
  return { type: 'beat', run, sequence, sentAt, intervalMs, load, metadata };
}

/** Whether a value is a plain object of strings, within the metadata limits. */
function isMetadata(value: unknown): value is HeartbeatMetadata {
  if (typeof value !== 'object' || value === null || !isPlain(value)) return false;
  let entries = 0;
  let characters = 0;
  for (const name in value) {
    const text = (value as Fields)[name];
    // Reject the key `__proto__`, because the receiver's decoder would drop the whole heartbeat to prevent prototype
    // pollution.
    if (typeof text !== 'string' || name === '__proto__' || ++entries > MAX_METADATA_ENTRIES) return false;
    characters += name.length + text.length;
  }
  return characters <= MAX_METADATA_CHARACTERS;
}

/** Validates heartbeat metadata, and returns a frozen copy. @throws InvalidOptionError */
export function checkMetadata(metadata: HeartbeatMetadata): HeartbeatMetadata {
  if (isMetadata(metadata)) return Object.freeze({ ...metadata });
  for (const [name, text] of Object.entries(metadata ?? {})) {
    if (typeof text !== 'string') throw new InvalidOptionError(`metadata.${name}`, text, 'a string');
  }
  const limits = `${MAX_METADATA_ENTRIES} entries and ${MAX_METADATA_CHARACTERS} characters`;
  throw new InvalidOptionError('metadata', metadata, `a plain object of strings with at most ${limits}`);
}

/** Checks that a reported load is a finite number, and returns it. @throws InvalidOptionError */
export function checkLoad(load: number): number {
  if (Number.isFinite(load)) return load;
  throw new InvalidOptionError('load', load, 'a finite number');
}
