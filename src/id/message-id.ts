/** A message id is a gpid (global process id, which changes at every restart) followed by a counter. */
import { InvalidOptionError, MalformedError, QuorateError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import { processOfWorkerThread, systemGlobals } from '../core/system.ts';
import { compareGpids, formatGpid, parseGpid, parseGpidFields, parseOption, type Gpid } from './gpid.ts';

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
   * The counter of the first id, at least 1. A generator with this option has its own counter, so a simulation that
   * passes it gets the same ids in each run.
   *
   * @defaultValue the next unused number for this gpid, from 1. A restarted process has a new gpid
   */
  readonly first?: number;
}

/** The state that all copies of this package in a thread share. Other versions read it, so its shape is permanent. */
interface LocalIds {
  /** Previous release: a copy of 1.1.0 in the same process fails without this field. */
  readonly processGpid: Gpid;
  /** Counters by id prefix, shared between generators so that they never produce the same id. */
  readonly counters: Map<string, Counter>;
}

const LOCAL_IDS = /* @__PURE__ */ Symbol.for('quorate.message-ids');
const globals: { [LOCAL_IDS]?: LocalIds } = systemGlobals;

interface Counter {
  next: number;
}

/** Returns this thread's counter for a gpid, and creates it on first use. */
export function claimCounter(gpid: Gpid): Counter {
  const { counters } = (globals[LOCAL_IDS] ??= { processGpid: gpid, counters: new Map<string, Counter>() });
  return counters.getOrInsert(`${formatGpid(gpid)}/`, { next: 1 });
}

/**
 * Threads cannot share a counter. So a worker thread counts for a gpid of its process only if `localGpid` has claimed
 * that gpid for the thread.
 */
function sharedCounter(text: string): Counter {
  const [gpid, host] = [parseGpidFields(text), processOfWorkerThread()];
  const isOfProcess = host?.pid === gpid.pid && host.startTimeUs === gpid.startTimeUs;
  if (!isOfProcess || globals[LOCAL_IDS]?.counters.has(`${text}/`) === true) return claimCounter(gpid);
  const allowed = 'from localGpid in this worker thread, without nonce: false, or other threads would repeat its ids';
  throw new InvalidOptionError('gpid', text, allowed);
}

/**
 * Creates a generator of globally unique ids. Each id is the gpid plus a counter:
 * `10.0.0.7:4100:1700000000000000:4242/1`. All generators for one gpid share a counter, even across copies of this
 * package. The counter stays in memory until the thread ends.
 *
 * The ids are easy to guess, so do not use them as secrets. They do
 * not sort by time either; the counter orders only the ids of one sender.
 *
 * @throws InvalidOptionError when a field of the gpid or an option is wrong, or when a worker thread passes a gpid that
 * other threads of its process may have too
 */
export function messageIds(gpid: Gpid | string, options: MessageIdsOptions = {}): MessageIds {
  const text = formatGpid(gpid);
  const prefix = `${text}/`;
  const { first } = options;
  const counter = first === undefined ? sharedCounter(text) : { next: checkNumber('first', first, { min: 1 }) };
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
  return typeof id === 'string' ? parseMessageId(id) : id;
}
