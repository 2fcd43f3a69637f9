/** A message id is a gpid (global process id, which changes at every restart) followed by a counter. */
import { MalformedError, QuorateError } from '../core/errors.ts';
import { checkNumber, checkOptionKeysLite, checkOptions } from '../core/options.ts';
import { warnOnce } from '../core/report.ts';
import { systemGlobals } from '../core/system.ts';
import { compareGpids, formatGpid, parseGpid, parseOption, type Gpid } from './gpid.ts';

/** The parts of a message id. */
export interface MessageId {
  /** The gpid of the process that made the id. */
  readonly gpid: Gpid;
  /** The sequence number of the id. It starts at 1 when the process starts. */
  readonly counter: number;
}

/**
 * A message id as a string or as an object, whose gpid may be a string too. An invalid string throws `MalformedError`.
 */
export type MessageIdLike =
  | string
  | {
      /** The gpid of the sender. */
      readonly gpid: Gpid | string;
      /** The sequence number, from 1. */
      readonly counter: number;
    };

/** Generates message ids for one gpid. See {@link messageIds}. */
export interface MessageIds {
  /**
   * The next id: `gpid/counter`. O(1), no clock, no randomness.
   *
   * @throws QuorateError with code `exhausted` after 2^53 - 1 ids (285 years at a million a second)
   */
  next(): string;
}

/** Options of {@link messageIds}. */
export interface MessageIdsOptions {
  /**
   * The counter of the first id, at least 1. A generator with this option has its own counter.
   *
   * @defaultValue 1, or the next unused number for a gpid from `localGpid`. A restarted process has a new gpid
   */
  readonly first?: number;
}

const DUPLICATE_IDS_WARNING =
  'messageIds was called twice for one gpid, and both generators make the same ids; share one generator';

/**
 * The first id of the most recently created generator. If the next generator starts with the same id, both would
 * produce duplicates, which causes a warning. Remembering one id is enough, since a process has one gpid.
 */
let latestFirstId = '';

const SHARED_GPID_WARNING =
  'worker threads share the gpid of their process, so their message ids repeat; pass nonce: true to localGpid';

/** The id prefix of the gpid that `recordSharedGpid` recorded; empty if there is none. */
let sharedPrefix = '';

/** Records a gpid that other threads may share, so that {@link messageIds} can warn about it. */
export function recordSharedGpid(gpid: Gpid): void {
  sharedPrefix = `${formatGpid(gpid)}/`;
}

/** The state that all copies of this package in a thread share. Other versions read it, so its shape is permanent. */
interface LocalIds {
  readonly processGpid: Gpid;
  /**
   * Counters by gpid, shared between generators so that they never produce the same id. Only this process's real gpids
   * are cached. Any other gpid starts at 1 each time, so that simulations are repeatable.
   */
  readonly counters: Map<string, Counter>;
}

const LOCAL_IDS = /* @__PURE__ */ Symbol.for('quorate.message-ids');
const globals: { [LOCAL_IDS]?: LocalIds } = systemGlobals;

interface Counter {
  next: number;
}

/** Records the pid and start time that all gpids of this process share. */
export function recordLocalGpid(gpid: Gpid): void {
  globals[LOCAL_IDS] = { processGpid: gpid, counters: globals[LOCAL_IDS]?.counters ?? new Map<string, Counter>() };
}

function newCounter(prefix: string, first: number): Counter {
  if (prefix + first === latestFirstId) warnOnce(DUPLICATE_IDS_WARNING, 'invalid-option', () => DUPLICATE_IDS_WARNING);
  if (prefix === sharedPrefix && first === 1)
    warnOnce(SHARED_GPID_WARNING, 'invalid-option', () => SHARED_GPID_WARNING);
  latestFirstId = prefix + first;
  return { next: first };
}

function defaultCounter(prefix: string, { pid, startTimeUs }: Gpid): Counter {
  const local = globals[LOCAL_IDS];
  const counter = local?.counters.get(prefix) ?? newCounter(prefix, 1);
  if (pid === local?.processGpid.pid && startTimeUs === local.processGpid.startTimeUs)
    local.counters.set(prefix, counter);
  return counter;
}

/**
 * Creates a generator of globally unique ids. Each id is the gpid plus a counter:
 * `10.0.0.7:4100:1700000000000000:4242/1`. All generators for a gpid from `localGpid` share one counter, even across
 * copies of this package. For any other gpid, create only one generator: a second would repeat its ids.
 *
 * The ids are easy to guess, so do not use them as secrets. They do
 * not sort by time either; the counter orders only the ids of one sender.
 *
 * @throws InvalidOptionError when a field of the gpid or an option is wrong
 */
export function messageIds(gpid: Gpid | string, options: MessageIdsOptions = {}): MessageIds {
  checkOptionKeysLite('messageIds', options, 'first');
  const text = formatGpid(gpid);
  const prefix = `${text}/`;
  const first = checkOptions('options', options).first ?? null;
  const counter =
    first === null
      ? defaultCounter(prefix, parseGpid(text))
      : newCounter(prefix, checkNumber('first', first, { min: 1 }));
  return {
    next() {
      if (counter.next > Number.MAX_SAFE_INTEGER)
        throw new QuorateError('exhausted', `${prefix} has no ids left; use a gpid with another nonce`);
      return prefix + counter.next++;
    },
  };
}

/**
 * Formats a message id as `gpid/counter`, like {@link MessageIds}.
 *
 * @throws InvalidOptionError naming the field that is wrong
 */
export function formatMessageId(id: MessageIdLike): string {
  id = typeof id === 'string' ? parseOption('id', id, parseMessageId) : partsOf(id);
  return `${formatGpid(id.gpid)}/${checkNumber('counter', id.counter, { min: 1 })}`;
}

/**
 * Parses a message id from an untrusted string. Like {@link parseGpid}, it accepts only the canonical form.
 *
 * @throws MalformedError if the string is not a message id
 */
export function parseMessageId(text: string): MessageId {
  const slash = typeof text === 'string' ? text.lastIndexOf('/') : -1;
  if (slash < 0) throw new MalformedError('a message id must be a string of the form gpid/counter');
  const digits = text.slice(slash + 1);
  const counter = /^[1-9]\d{0,15}$/.test(digits) ? Number(digits) : NaN;
  if (!Number.isSafeInteger(counter))
    throw new MalformedError('the counter of a message id must be a positive whole number');
  return { gpid: parseGpid(text.slice(0, slash)), counter };
}

/**
 * A total order of message ids: by {@link compareGpids}, then by counter. Ids of one sender come in the order in which
 * they were made; the order between senders is arbitrary but the same everywhere. Plain string order differs:
 * `/10` comes before `/9`.
 */
export function compareMessageIds(a: MessageIdLike, b: MessageIdLike): number {
  a = partsOf(a);
  b = partsOf(b);
  return compareGpids(a.gpid, b.gpid) || a.counter - b.counter;
}

function partsOf(id: MessageIdLike): Exclude<MessageIdLike, string> {
  return typeof id === 'string' ? parseMessageId(id) : checkOptions('id', id, 'a MessageId or its text');
}
