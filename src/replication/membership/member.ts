import { isEncodableText } from '../../core/codec/utf8.ts';
import { InvalidOptionError, MalformedError } from '../../core/errors.ts';
import { isPlain } from '../../core/is-plain.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkRecord } from '../../core/options.ts';
import { parseGpidFields } from '../../id/gpid.ts';

/**
 * The group's view of a member. `suspect`: it missed a ping and has some time to show that it is alive. `failed`: that
 * time has run out. `left`: it announced that it is leaving.
 */
export type MemberState = 'alive' | 'suspect' | 'failed' | 'left';

/** The data that a member publishes about itself, such as its version or zone. */
export type MemberMetadata = Readonly<Record<string, string>>;

/** One member of a group, as one process knows it. Immutable. */
export interface Member {
  /** The id of the member's transport. It stays the same across restarts. */
  readonly name: NodeId;
  /**
   * The member's global process id (gpid) as a string. It identifies one run of the process, from start to exit, and
   * changes on each restart.
   */
  readonly run: string;
  /** The address of the member's transport; `null` if others must not connect to the member. */
  readonly address: string | null;
  readonly state: MemberState;
  /** The version of the member's record in this run: higher is newer. Only the member itself raises it. */
  readonly incarnation: number;
  readonly metadata: MemberMetadata;
}

/** The maximum number of entries in a member's metadata. */
export const MAX_METADATA_ENTRIES = 32;
/** The maximum size of a member's metadata: all names and values together, in bytes of UTF-8. */
export const MAX_METADATA_BYTES = 512;
/**
 * The highest valid incarnation (the version of a member's record). A member refutes a suspicion by incrementing it, so
 * an unbounded value from a peer could leave no higher number to use.
 */
export const MAX_INCARNATION = 2 ** 40;

/** The precedence of states between two records of the same version: the higher rank wins. */
const RANKS: Readonly<Record<MemberState, number>> = { alive: 0, suspect: 1, failed: 2, left: 3 };

/** Whether a member is alive or suspected. */
export function isLive(member: Pick<Member, 'state'>): boolean {
  return member.state === 'alive' || member.state === 'suspect';
}

/**
 * Whether a received record replaces the known record. The newer process (`run`) wins, then the higher incarnation,
 * then the state with the higher rank. This is a total order, so members converge in whatever order updates arrive. A
 * live member can always override a suspicion by raising its incarnation, which no other member does.
 */
export function supersedes(received: Member, known: Member): boolean {
  if (received.run !== known.run) return isNewerRun(received.run, known.run);
  if (received.incarnation !== known.incarnation) return received.incarnation > known.incarnation;
  return RANKS[received.state] > RANKS[known.state];
}

/**
 * Whether two records have the same version but a different address or metadata. That happens when a process closes its
 * member and reopens it with other metadata.
 */
export function contradicts(a: Member, b: Member): boolean {
  return a.incarnation === b.incarnation && a.run === b.run && !sameDetails(a, b);
}

/** Whether two records have the same address and metadata. */
export function sameDetails(a: Member, b: Member): boolean {
  return a.address === b.address && sameMetadata(a, b);
}

function sameMetadata({ metadata: a }: Member, { metadata: b }: Member): boolean {
  if (a === b) return true;
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}

/** The same record in another state. */
export function withState({ name, run, address, incarnation, metadata }: Member, state: MemberState): Member {
  return Object.freeze({ name, run, address, state, incarnation, metadata });
}

/**
 * Compares two process ids by the start times that they contain: whether `run` started after `other`. Ties are broken
 * by comparing the strings.
 */
export function isNewerRun(run: string, other: string): boolean {
  const startedAt = startTimeOf(run);
  const otherStartedAt = startTimeOf(other);
  if (startedAt === null || otherStartedAt === null) return startedAt !== null;
  return startedAt === otherStartedAt ? run > other : startedAt > otherStartedAt;
}

/**
 * The latest valid start time in a process id, around the year 2250. A process overrides its predecessor by taking a
 * later start time, so safe integers must remain above this limit.
 */
const MAX_START_US = 2 ** 53 - 2 ** 47;

/**
 * Returns the start time in a global process id (gpid), in microseconds; `null` if the id is malformed or the time is
 * out of range.
 */
export function startTimeOf(run: string): number | null {
  try {
    const { startTimeUs } = parseGpidFields(run);
    return startTimeUs <= MAX_START_US ? startTimeUs : null;
  } catch (error) {
    if (error instanceof MalformedError) return null;
    throw error;
  }
}

const IP_OCTET = '(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)';
const PORT = '(?:6[0-4]\\d{3}|[1-5]\\d{4}|[1-9]\\d{0,3}|0)';
const START_TIME = '[1-7]\\d{15}';
const NUMBER = '(?:[1-9]\\d{0,8}|[1-3]\\d{9})';
/**
 * Matches the common form of a gpid: an IPv4 address, and numbers well within their limits. Matching is cheaper than
 * parsing.
 */
const COMMON_GPID = /* @__PURE__ */ new RegExp(
  `^${IP_OCTET}\\.${IP_OCTET}\\.${IP_OCTET}\\.${IP_OCTET}:${PORT}:${START_TIME}:${NUMBER}(?:-${NUMBER})?$`,
);

/** Whether {@link startTimeOf} would return a start time for this run. */
export function hasValidStartTime(run: string): boolean {
  return COMMON_GPID.test(run) || startTimeOf(run) !== null;
}

/** Whether an untrusted value is metadata within the limits. */
export function isMetadata(value: unknown): value is MemberMetadata {
  if (typeof value !== 'object' || value === null || !isPlain(value)) return false;
  let entries = 0;
  let bytes = 0;
  for (const name in value) {
    const text = (value as Readonly<Record<string, unknown>>)[name];
    if (typeof text !== 'string' || name === '__proto__' || ++entries > MAX_METADATA_ENTRIES) return false;
    bytes += utf8Length(name) + utf8Length(text);
  }
  return bytes <= MAX_METADATA_BYTES;
}

/** Validates metadata and returns a frozen copy. @throws InvalidOptionError */
export function checkMetadata(metadata: MemberMetadata): MemberMetadata {
  checkRecord('metadata', metadata, 'a plain object of strings');
  if (isMetadata(metadata)) {
    if (Object.entries(metadata).flat().every(isEncodableText)) return Object.freeze({ ...metadata });
    throw new InvalidOptionError('metadata', metadata, 'a plain object of strings without lone surrogates');
  }
  for (const [name, text] of Object.entries(metadata ?? {})) {
    if (typeof text !== 'string') throw new InvalidOptionError(`metadata.${name}`, text, 'a string');
  }
  const limits = `${MAX_METADATA_ENTRIES} entries and ${MAX_METADATA_BYTES} bytes`;
  throw new InvalidOptionError('metadata', metadata, `a plain object of strings with at most ${limits}`);
}

/** An upper bound on the UTF-8 size of a string: each half of a surrogate pair counts as 3 bytes. */
export function utf8Length(text: string): number {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) bytes += code > 0x7ff ? 2 : 1;
  }
  return bytes;
}
