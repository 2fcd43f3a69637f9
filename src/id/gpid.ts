/**
 * Formats, parses and compares gpids (global process ids). A gpid identifies one run of a process, from its start to
 * its exit, so a restarted process has a new gpid.
 */
import { InvalidOptionError, MalformedError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import { canonicalIp } from './ip.ts';

/**
 * A global process id, which identifies one run of one process. Plain data. Two runs can share a gpid only if the
 * machine's clock is set back across a restart and the process gets the same pid again; `nonce` covers that case. From
 * Chen Shuo, "Multithreaded server programming in Linux with C++", section 9.4.
 *
 * A gpid from this library prints as `ip:port:start_time:pid` in a template or `String()`. For a copy, use
 * {@link formatGpid}.
 *
 * A gpid changes with every restart. For the name of a member, which stays the same, see `NodeId`.
 */
export interface Gpid {
  /** The address at which other machines reach this one, in the form {@link canonicalIp} returns. */
  readonly ip: string;
  /** The port that the process listens on, 0 to 65535; 0 when it listens on none. */
  readonly port: number;
  /** When the process started: microseconds since the Unix epoch, a safe integer (until the year 2255). */
  readonly startTimeUs: number;
  /** The operating system's process id, 1 to 2^32 - 1. */
  readonly pid: number;
  /**
   * An extra number from 0 to 2^32 - 1, for runs that could otherwise share a gpid. Containers get the same pid at each
   * start, and worker threads share one pid.
   *
   * @defaultValue none
   */
  readonly nonce?: number;
}

/** Options whose `gpid` may also be a string. */
export type WithGpidOrText<Options> = Omit<Options, 'gpid'> & {
  /** Identifies this run of the process: `localGpid()` from `quorate/id/node`, or its string form. */
  readonly gpid: Gpid | string;
};

const MAX_UINT32 = 0xffff_ffff;
/**
 * The longest gpid string: a full IPv6 address (39), a port (5), a safe integer (16), two 32-bit numbers (10),
 * separators.
 */
const MAX_LENGTH = 39 + 5 + 16 + 10 + 10 + 4;
const ZERO = '0'.charCodeAt(0);
const COLON = ':'.charCodeAt(0);

/**
 * Formats a gpid as `ip:port:start_time:pid` or `ip:port:start_time:pid-nonce`, with decimal numbers. Equal gpids give
 * equal strings, however the address was spelled, so you can compare the strings and use them as keys.
 *
 * @throws InvalidOptionError naming the field that is wrong, or for a string that is not a gpid
 */
export function formatGpid(gpid: Gpid | string): string {
  if (typeof gpid === 'string') return formatGpid(parseOption('gpid', gpid, parseGpidFields));
  const ip = canonicalIp(gpid.ip);
  if (ip === null) throw new InvalidOptionError('ip', gpid.ip, 'an IPv4 or IPv6 address without a zone');
  const port = checkNumber('port', gpid.port, { min: 0, max: 65535 });
  const start = checkNumber('startTimeUs', gpid.startTimeUs, { min: 0 });
  const pid = checkNumber('pid', gpid.pid, { min: 1, max: MAX_UINT32 });
  const text = `${ip}:${port}:${start}:${pid}`;
  return gpid.nonce === undefined ? text : `${text}-${checkNumber('nonce', gpid.nonce, { min: 0, max: MAX_UINT32 })}`;
}

/**
 * Parses an id string that was passed as an option. An invalid string is then the caller's mistake, so the parse error
 * is rethrown as an option error.
 *
 * @throws InvalidOptionError
 */
export function parseOption<Id>(name: string, text: string, parse: (text: string) => Id): Id {
  try {
    return parse(text);
  } catch (error) {
    throw new InvalidOptionError(name, text, `a valid ${name} (${(error as MalformedError).message})`);
  }
}

/**
 * Parses a gpid from an untrusted string. It accepts only the exact form that {@link formatGpid} writes, so each gpid
 * has one spelling and strings can be compared without parsing. Fields are read from the right, because IPv6 addresses
 * contain colons.
 *
 * @throws MalformedError naming the field that is wrong
 */
export function parseGpid(text: string): Gpid {
  return Object.defineProperty(parseGpidFields(text), 'toString', TO_STRING);
}

/**
 * The `toString` property of parsed gpids. It is a non-enumerable own property, so that a gpid is still compared,
 * copied and encoded as a plain object.
 */
const TO_STRING: PropertyDescriptor = {
  value(this: Gpid): string {
    return formatGpid(this);
  },
  writable: true,
  configurable: true,
};

/** Like {@link parseGpid}, without the cost of adding `toString`. For gpids that are never returned to users. */
export function parseGpidFields(text: string): Gpid {
  if (typeof text !== 'string' || text.length > MAX_LENGTH)
    throw new MalformedError(`a gpid must be a string of at most ${MAX_LENGTH} characters`);
  const pidAt = fieldBefore(text, text.length + 1);
  const startAt = fieldBefore(text, pidAt);
  const portAt = fieldBefore(text, startAt);
  if (portAt === 0) throw malformedError(text, 'it is not ip:port:start_time:pid');
  const ip = text.slice(0, portAt - 1);
  if (canonicalIp(ip) !== ip) throw malformedError(text, 'its address is not an IP address in canonical form');
  const dash = text.indexOf('-', pidAt);
  if (dash !== -1 && text.includes('-', dash + 1)) throw malformedError(text, 'it has more than one nonce');
  const port = checkField(text, 'port', decimalAt(text, portAt, startAt - 1), 0, 65535);
  const startTimeUs = checkField(text, 'start time', decimalAt(text, startAt, pidAt - 1), 0, Number.MAX_SAFE_INTEGER);
  const pid = checkField(text, 'pid', decimalAt(text, pidAt, dash === -1 ? text.length : dash), 1, MAX_UINT32);
  if (dash === -1) return { ip, port, startTimeUs, pid };
  const nonce = checkField(text, 'nonce', decimalAt(text, dash + 1, text.length), 0, MAX_UINT32);
  return { ip, port, startTimeUs, pid, nonce };
}

/**
 * Compares canonical gpids, as {@link parseGpid} returns them: by address (as a string), port, start time, pid and
 * nonce (no nonce first). Returns 0 only if their strings are equal. Runs at one address sort from old to new. Between
 * addresses, the order says nothing about time.
 *
 * @throws MalformedError for a string that is not a gpid
 */
export function compareGpids(a: Gpid | string, b: Gpid | string): number {
  a = fieldsOf(a);
  b = fieldsOf(b);
  if (a.ip !== b.ip) return a.ip < b.ip ? -1 : 1;
  return a.port - b.port || a.startTimeUs - b.startTimeUs || a.pid - b.pid || (a.nonce ?? -1) - (b.nonce ?? -1) || 0;
}

/**
 * Whether `newer` is a restart of `older`: it has the same ip and port, and a later start time. If so, `newer` replaces
 * `older`, whose in-memory state is lost; do not count it as an additional member. Returns `false` for the same run, a
 * different address, or equal start times.
 *
 * It is also `false` for port 0, which all processes on a machine can share. Pass `port` to `localGpid`.
 *
 * @throws MalformedError for a string that is not a gpid
 */
export function isRestartOf(newer: Gpid | string, older: Gpid | string): boolean {
  newer = fieldsOf(newer);
  older = fieldsOf(older);
  return (
    newer.port !== 0 && newer.port === older.port && newer.ip === older.ip && newer.startTimeUs > older.startTimeUs
  );
}

/** The fields of a gpid that is given as an object or a string. */
function fieldsOf(gpid: Gpid | string): Gpid {
  return typeof gpid === 'string' ? parseGpidFields(gpid) : gpid;
}

/**
 * Scans backwards from the colon-separated field that starts at `next`, and returns the start of the previous field; 0
 * if that is the first field.
 */
function fieldBefore(text: string, next: number): number {
  let at = Math.max(0, next - 1);
  while (at > 0 && text.charCodeAt(at - 1) !== COLON) at--;
  return at;
}

/** Parses a substring as a decimal number. Returns `NaN` unless it consists of digits without a leading zero. */
function decimalAt(text: string, start: number, end: number): number {
  if (start === end || (text.charCodeAt(start) === ZERO && end > start + 1)) return NaN;
  let value = 0;
  for (let i = start; i < end; i++) {
    const digit = text.charCodeAt(i) - ZERO;
    if (digit < 0 || digit > 9) return NaN;
    value = 10 * value + digit;
  }
  return value;
}

function checkField(text: string, field: string, value: number, min: number, max: number): number {
  if (value >= min && value <= max) return value;
  throw malformedError(text, `its ${field} is not a decimal number from ${min} to ${max}`);
}

function malformedError(text: string, reason: string): MalformedError {
  return new MalformedError(`${JSON.stringify(text)} is not a gpid: ${reason}`);
}
