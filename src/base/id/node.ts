/**
 * Determines the gpid (global process id) of the current Node.js process, from its IP address, port, start time and
 * pid.
 */
import { randomBytes } from 'node:crypto';
import { networkInterfaces } from 'node:os';
import { performance } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';
import { InvalidOptionError } from '../core/errors.ts';
import { checkOptionKeysLite, checkOptions } from '../core/options.ts';
import { isPromise } from '../core/callback-results.ts';
import { formatGpid, parseGpid, type Gpid } from './gpid.ts';
import { recordLocalGpid, recordSharedGpid } from './message-id.ts';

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
   * @defaultValue `true` if the pid is below 300, otherwise `false`. Containers reuse small pids and addresses, so
   * without a nonce only the clock would tell two runs apart
   */
  readonly nonce?: number | boolean;
}

/**
 * Linux gives pids below this only to the first processes of a machine or container. They tend to repeat after a
 * restart, so the gpid (global process id) gets a random nonce by default.
 */
const LOW_PID_LIMIT = 300;

let randomNonce: number | undefined;
/** The detected IP address of this machine. Cached, so that the gpid stays the same when the network changes. */
let cachedIp: string | undefined;

/**
 * Returns the gpid of this process. Equal options give the same gpid until the process ends, even if the clock changes.
 * The start time is `performance.timeOrigin`, in microseconds. Worker threads that create message ids need a `nonce`.
 *
 * @throws InvalidOptionError naming the option, its value and what is allowed
 */
export function localGpid(options: Partial<LocalGpidOptions> = {}): Gpid {
  checkOptionKeysLite('localGpid', options, 'ip port nonce');
  if (isPromise(options)) throw new InvalidOptionError('options', options, 'awaited first');
  checkOptions('options', options, 'an object, such as { port: 4100 }');
  const { ip = (cachedIp ??= findIp()), port = 0, nonce = process.pid < LOW_PID_LIMIT } = options;
  const resolvedNonce = nonce === true ? (randomNonce ??= randomBytes(4).readUInt32BE()) : nonce;
  const startTimeUs = Math.round(performance.timeOrigin * 1000);
  const fields: Gpid = { ip, port, startTimeUs, pid: process.pid };
  // The round trip validates and canonicalizes the fields.
  const gpid = parseGpid(formatGpid(resolvedNonce === false ? fields : { ...fields, nonce: resolvedNonce }));
  if (gpid.ip === '0.0.0.0' || gpid.ip === '::')
    throw new InvalidOptionError('ip', ip, 'the address at which other machines reach this one');
  recordLocalGpid(fields);
  if (!isMainThread && resolvedNonce === false) recordSharedGpid(gpid);
  return gpid;
}

/** The address at which other machines probably reach this one. */
export function findIp(): string {
  const all = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  const external = all.filter(({ internal, address }) => !internal && !address.startsWith('fe80:'));
  const ipv4 = external.filter(({ family }) => family === 'IPv4');
  const routable = ipv4.find(({ address }) => !address.startsWith('169.254.'));
  return (routable ?? ipv4[0] ?? external[0])?.address ?? '127.0.0.1';
}
