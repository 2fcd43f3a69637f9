/**
 * The messages of watched queries. A client long-polls a member for a changed result, and meanwhile probes that member
 * periodically, to notice a dead member or a lost request.
 */
import { QuorateError } from '../../../core/errors.ts';
import type { CallResult } from '../call-result.ts';

/** A long poll: requests a query's answer as soon as it differs from the watch's last answer. */
export interface WatchRequest {
  /** The encoded query call. */
  readonly $watch: Uint8Array;
  /** The digest of the last answer; `null` before the first answer. */
  readonly digest: string | null;
  /** The probe count: how many probes the client had sent before this request. Used to detect lost requests. */
  readonly round?: number;
}

/** The answer to a watch request. An unchanged digest with no result means that the watch should ask again. */
export interface WatchAnswer {
  readonly digest: string | null;
  readonly result?: CallResult;
}

/** A probe: asks a member to prove by a linearizable read that it is in contact with the cluster. */
export const READ = '$read';

/** The answer to {@link READ}; `null` when a member asks itself. */
export type ReadAnswer = null | {
  /** How many watch requests from this client the member holds, by their probe count (`round`). */
  readonly rounds: Readonly<Record<number, number>>;
  /** The data version that the member wants: `revertTo` if set, or else its program's version. */
  readonly wanted: number;
};

/**
 * How long a member holds a request while nothing changes, in milliseconds. This frees the requests of dead clients.
 */
export const WAIT_MS = 30_000;

/** The client's timeout for a watch request. */
export const WATCH_TIMEOUT_MS = WAIT_MS + 10_000;

/** The interval and timeout for probing a member that holds watch requests, in milliseconds. */
export const PROBE_MS = 1500;

/** The size limit of a watched call, which members keep in memory. */
const MAX_CALL_BYTES = 4096;

/** Checks the size of an encoded query call. @throws QuorateError with code `too-large` */
export function checkWatchedCall(call: Uint8Array): Uint8Array {
  if (call.length <= MAX_CALL_BYTES) return call;
  const problem = `the arguments of the watched query take ${call.length} bytes, and ${MAX_CALL_BYTES} are allowed`;
  throw new QuorateError('too-large', `${problem}; store them in the state, and pass their key`);
}

/** Creates the `too-many-watches` error. */
export function tooManyWatches(owner: string, maxWatches: number): QuorateError {
  const remedy = 'end unused watches, or raise maxWatches';
  return new QuorateError('too-many-watches', `${owner} has reached its limit of ${maxWatches} watches; ${remedy}`);
}
