/**
 * Determines the gpid (global process id) of the current Node.js process, from its IP address, port, start time and
 * pid.
 */
import { randomBytes } from 'node:crypto';
import { networkInterfaces } from 'node:os';
import { performance } from 'node:perf_hooks';
import { isMainThread, threadId } from 'node:worker_threads';
import { InvalidOptionError } from '../core/errors.ts';
import { formatGpid, parseGpid, type Gpid } from './gpid.ts';
import { claimCounter } from './message-id.ts';

/** Options of {@link localGpid}. */
export interface LocalGpidOptions {
  /**
   * The IP address at which other machines reach this one, in any spelling. This is not the bind address: `0.0.0.0` and
   * `::` are rejected.
   *
   * @defaultValue the machine's first external IPv4 address, else its first IPv6 one, else `127.0.0.1`. Link-local
   * addresses come last in IPv4, and are skipped in IPv6
   */
  readonly ip: string;
  /** The port that the process listens on. @defaultValue 0, for no port */
  readonly port?: number;
  /**
   * The nonce: a number from 0 to 2^32 - 1, `true` for a random one (chosen once per process and per worker thread), or
   * `false` for none.
   *
   * @defaultValue in a worker thread, a number that no other thread of the process has. Otherwise `true` if the pid is
   * below 300: containers reuse small pids and addresses, so only the clock would tell two runs apart
   */
  readonly nonce?: number | boolean;
}

/**
 * Linux gives pids below this only to the first processes of a machine or container. They tend to repeat after a
 * restart, so the gpid (global process id) gets a random nonce by default.
 */
const LOW_PID_LIMIT = 300;

/** How many low bits of a worker thread's default nonce hold its thread id. */
const THREAD_ID_BITS = 20;

let randomNonce: number | undefined;
/** The detected IP address of this machine. Cached, so that the gpid stays the same when the network changes. */
let cachedIp: string | undefined;

/**
 * Returns the gpid of this process. Equal options give the same gpid until the process ends, even if the clock changes.
 * The start time is `performance.timeOrigin`, in microseconds. Each worker thread gets its own gpid, through its nonce.
 *
 * @throws InvalidOptionError naming the option, its value and what is allowed
 */
export function localGpid(options: Partial<LocalGpidOptions> = {}): Gpid {
  const { ip = (cachedIp ??= findIp()), port = 0, nonce = defaultNonce() } = options;
  const resolvedNonce = nonce === true ? drawNonce() : nonce;
  const startTimeUs = Math.round(performance.timeOrigin * 1000);
  const fields: Gpid = { ip, port, startTimeUs, pid: process.pid };
  // The round trip validates and canonicalizes the fields.
  const gpid = parseGpid(formatGpid(resolvedNonce === false ? fields : { ...fields, nonce: resolvedNonce }));
  if (gpid.ip === '0.0.0.0' || gpid.ip === '::')
    throw new InvalidOptionError('ip', ip, 'the address at which other machines reach this one');
  if (isMainThread || resolvedNonce !== false) claimCounter(gpid);
  return gpid;
}

function drawNonce(): number {
  return (randomNonce ??= randomBytes(4).readUInt32BE());
}

/** Threads share a pid and a start time. Random nonces alone would collide in a pool that replaces its threads often. */
function defaultNonce(): number | boolean {
  if (isMainThread) return process.pid < LOW_PID_LIMIT;
  return ((drawNonce() << THREAD_ID_BITS) + threadId) >>> 0;
}

/** The address at which other machines probably reach this one. */
export function findIp(): string {
  const all = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  const external = all.filter(({ internal, address }) => !internal && !address.startsWith('fe80:'));
  const ipv4 = external.filter(({ family }) => family === 'IPv4');
  const routable = ipv4.find(({ address }) => !address.startsWith('169.254.'));
  return (routable ?? ipv4[0] ?? external[0])?.address ?? '127.0.0.1';
}
