/**
 * The messages of the SWIM membership protocol, and their wire format. A "run" is one lifetime of a member's process: a
 * restarted member keeps its name, but has a new `run` id.
 */
import { isBytes } from '../../core/bytes.ts';
import { parseList } from '../../core/fields.ts';
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import { isCount } from '../../core/parsing.ts';
import { isDigest } from './digest.ts';
import { isMetadata, MAX_INCARNATION, utf8Length, type Member, type MemberState } from './member.ts';

/** An update about one member, spread by gossip. */
export interface MemberUpdate {
  readonly member: Member;
  /**
   * The member that raised the suspicion, or `null`. The more accusers there are, the less time the suspect has to
   * answer.
   */
  readonly accuser: NodeId | null;
}

/** What members send each other. @group Machine */
export type MembershipMessage = Ping | Ack | Nack | PingRequest | Gossip | Sync | Answer;

/** A broadcast or query that a program sends to all members. */
export interface GroupEvent {
  readonly name: string;
  readonly body: Uint8Array;
  /** The member that sent the event. */
  readonly origin: NodeId;
  /** The id of the sender's process. A run is one lifetime of a member's process, so the id changes on each restart. */
  readonly run: string;
  /** The Lamport time of the event (Lamport 1978): later than that of all events that its origin had received. */
  readonly time: number;
  /** For a query: how many other members relay a copy of each answer. `null` for a broadcast. */
  readonly relays: number | null;
}

/** The gossip that a message may carry besides its own content. */
export interface Piggyback {
  readonly updates: readonly MemberUpdate[];
  readonly events: readonly GroupEvent[];
}

/** Checks that a run of a member is alive. That run answers with an {@link Ack}. */
export interface Ping extends Piggyback {
  readonly type: 'ping';
  readonly sequence: number;
  /** The run of the receiver that should answer. */
  readonly run: string;
}

/** The answer to a ping: the pinged run of the member is alive. */
export interface Ack extends Piggyback {
  readonly type: 'ack';
  readonly sequence: number;
  /** The sender's network coordinates, if it has any. */
  readonly coordinate: readonly number[] | null;
}

/** Answers a ping request: the sender is alive, but the target did not answer in time. */
export interface Nack {
  readonly type: 'nack';
  readonly sequence: number;
}

/** Asks another member to ping the given run of a target. */
export interface PingRequest extends Piggyback {
  readonly type: 'pingRequest';
  readonly sequence: number;
  readonly target: NodeId;
  readonly run: string;
}

/** A message that carries only gossip. */
export interface Gossip extends Piggyback {
  readonly type: 'gossip';
}

/** The sender's list of members, or as much of the list as fits into a message. */
export interface Sync {
  readonly type: 'sync';
  /** Whether the receiver should answer with its own list of members. */
  readonly ask: boolean;
  /** The sender's logical clock for broadcasts and queries. */
  readonly time: number;
  readonly members: readonly Member[];
  /**
   * Hashes of the sender's list of members. The receiver sends only what differs; without a digest, it sends its whole
   * list.
   */
  readonly digest?: Uint8Array;
}

/** An answer to a query, which other members relay. `to` is the member that sent the query. */
export interface Answer {
  readonly type: 'answer';
  readonly to: NodeId;
  /** The member that answers. */
  readonly by: NodeId;
  /** The logical time of the query. */
  readonly time: number;
  readonly body: Uint8Array;
  /**
   * The run that sent the query, so that a restarted process ignores answers to its earlier run. An answer
   * without it is matched by `time` alone.
   */
  readonly run?: string;
}

/** The maximum length of the `run` field, which holds a global process id (gpid). */
const MAX_RUN_LENGTH = 96;
const MAX_ADDRESS_LENGTH = 300;
/** The maximum number of updates in a received message. This implementation always sends fewer. */
const MAX_UPDATES = 4096;

const STATES: readonly MemberState[] = ['alive', 'suspect', 'failed', 'left'];
const TYPES: readonly MembershipMessage['type'][] = ['ping', 'ack', 'nack', 'pingRequest', 'gossip', 'sync', 'answer'];

/** How many bytes the name and the body of an event may have together. */
export const MAX_EVENT_BYTES = 512;
/** The highest valid logical time. Without a limit, one bad message could leave no numbers for later events. */
const MAX_TIME = 2 ** 48;
/** How many relays an answer may have. */
export const MAX_RELAYS = 8;
/** How many numbers a coordinate may have. */
const MAX_COORDINATE_LENGTH = 16;

/** An upper bound on the size of a message without updates, including its framing and a process id, in bytes. */
export const MESSAGE_BYTES = 256;

/** How many bytes an update takes in a message, at most. */
export function updateBytes({ member, accuser }: MemberUpdate): number {
  let bytes = 32 + member.name.length + member.run.length + (accuser?.length ?? 0);
  if (member.address !== null) bytes += utf8Length(member.address);
  const { metadata } = member;
  for (const name in metadata) bytes += 6 + utf8Length(name) + utf8Length(metadata[name]!);
  return bytes;
}

/** How many bytes an event takes in a message, at most. */
export function eventBytes({ name, body, origin, run }: GroupEvent): number {
  return 32 + utf8Length(name) + body.length + origin.length + run.length;
}

/** A unique key for an event. */
export function eventKey({ run, time }: Pick<GroupEvent, 'run' | 'time'>): string {
  return `${time} ${run}`;
}

/**
 * Packs a message for sending. It uses arrays instead of objects, which halves the size. New fields are added at the
 * end, so that a member that does not know them ignores them.
 *
 * @group Inner
 */
export function packMessage(message: MembershipMessage): readonly unknown[] {
  const type = TYPES.indexOf(message.type);
  if (message.type === 'nack') return [type, message.sequence];
  if (message.type === 'answer') {
    const answer = [type, message.time, message.to, message.by, message.body];
    return message.run === undefined ? answer : [...answer, message.run];
  }
  if (message.type === 'sync') {
    const sync = [type, message.time, message.ask, message.members.map(packMember)];
    return message.digest === undefined ? sync : [...sync, message.digest];
  }
  const updates = message.updates.map(packUpdate);
  const events = message.events.map(packEvent);
  if (message.type === 'gossip') return [type, 0, updates, events];
  if (message.type === 'ack') return [type, message.sequence, updates, events, message.coordinate];
  const ping = [type, message.sequence, updates, events, message.run];
  return message.type === 'ping' ? ping : [...ping, message.target];
}

/**
 * Parses an untrusted value. Returns `undefined` if it is not a valid message. It does not check that the `run` of an
 * update is a valid gpid: that happens later, and only for new updates.
 *
 * @group Inner
 */
export function parseMessage(value: unknown): MembershipMessage | undefined {
  if (!Array.isArray(value)) return undefined;
  const [typeCode, sequence, ...fields] = value as readonly unknown[];
  const type = TYPES[typeCode as number];
  if (type === undefined || !isCount(sequence)) return undefined;
  switch (type) {
    case 'nack':
      return { type, sequence };
    case 'answer':
      return parseAnswer(sequence, fields);
    case 'sync':
      return parseSync(sequence, fields);
    case 'ping':
    case 'ack':
    case 'pingRequest':
    case 'gossip':
      return parsePiggybacked(type, sequence, fields);
  }
}

function parsePiggybacked(
  type: 'ping' | 'ack' | 'pingRequest' | 'gossip',
  sequence: number,
  [rawUpdates, rawEvents, runOrCoordinate, target]: readonly unknown[],
): MembershipMessage | undefined {
  const updates = parseList(rawUpdates, parseUpdate, MAX_UPDATES);
  const events = parseList(rawEvents, parseEvent, MAX_UPDATES);
  if (updates === undefined || events === undefined) return undefined;
  if (type === 'gossip') return { type, updates, events };
  if (type === 'ack') {
    const coordinate = runOrCoordinate ?? null;
    return isCoordinate(coordinate) ? { type, sequence, updates, events, coordinate } : undefined;
  }
  if (!isRun(runOrCoordinate)) return undefined;
  if (type === 'ping') return { type, sequence, run: runOrCoordinate, updates, events };
  return isNodeId(target) ? { type, sequence, run: runOrCoordinate, target, updates, events } : undefined;
}

function parseSync(time: number, [ask, list, digest]: readonly unknown[]): Sync | undefined {
  const members = parseList(list, parseMember, MAX_UPDATES);
  if (members === undefined || typeof ask !== 'boolean' || time > MAX_TIME) return undefined;
  const sync: Sync = { type: 'sync', ask, time, members };
  if (digest === undefined || digest === null) return sync;
  return isBytes(digest) && isDigest(digest) ? { ...sync, digest } : undefined;
}

function parseAnswer(time: number, [to, by, body, run]: readonly unknown[]): Answer | undefined {
  if (!isNodeId(to) || !isNodeId(by) || !isBytes(body) || body.length > MAX_EVENT_BYTES) return undefined;
  const answer: Answer = { type: 'answer', to, by, time, body };
  if (run === undefined || run === null) return answer;
  return isRun(run) ? { ...answer, run } : undefined;
}

function parseEvent(value: unknown): GroupEvent | undefined {
  if (!Array.isArray(value)) return undefined;
  const [origin, run, time, name, body, relays] = value as readonly unknown[];
  if (!isNodeId(origin) || !isRun(run) || !isCount(time) || time > MAX_TIME) return undefined;
  if (typeof name !== 'string' || !isBytes(body)) return undefined;
  if (utf8Length(name) + body.length > MAX_EVENT_BYTES) return undefined;
  if (relays !== null && !(isCount(relays) && relays <= MAX_RELAYS)) return undefined;
  return { name, body, origin, run, time, relays };
}

function isCoordinate(value: unknown): value is readonly number[] | null {
  return (
    value === null || (Array.isArray(value) && value.length <= MAX_COORDINATE_LENGTH && value.every(Number.isFinite))
  );
}

function packUpdate({ member, accuser }: MemberUpdate): readonly unknown[] {
  return [packMember(member), accuser];
}

function packMember({ name, run, address, state, incarnation, metadata }: Member): readonly unknown[] {
  return [name, run, address, STATES.indexOf(state), incarnation, metadata];
}

function packEvent({ name, body, origin, run, time, relays }: GroupEvent): readonly unknown[] {
  return [origin, run, time, name, body, relays];
}

function parseUpdate(value: unknown): MemberUpdate | undefined {
  if (!Array.isArray(value)) return undefined;
  const member = parseMember(value[0]);
  if (member === undefined) return undefined;
  const accuser = value[1] as unknown;
  // Reject a suspicion that has no accuser, or in which a member accuses itself: the member would keep refuting its own
  // accusation forever.
  if (member.state === 'suspect') return isNodeId(accuser) && accuser !== member.name ? { member, accuser } : undefined;
  return { member, accuser: null };
}

function parseMember(value: unknown): Member | undefined {
  if (!Array.isArray(value)) return undefined;
  const [name, run, address, stateCode, incarnation, metadata] = value as readonly unknown[];
  const state = STATES[stateCode as number];
  if (!isNodeId(name) || !isRun(run) || state === undefined) return undefined;
  if (address !== null && !(typeof address === 'string' && address.length <= MAX_ADDRESS_LENGTH)) return undefined;
  if (!isCount(incarnation) || incarnation > MAX_INCARNATION || !isMetadata(metadata)) return undefined;
  return { name, run, address, state, incarnation, metadata };
}

function isRun(value: unknown): value is string {
  return typeof value === 'string' && value.length > 0 && value.length <= MAX_RUN_LENGTH;
}
