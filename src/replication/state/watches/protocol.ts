import { QuorateError } from '../../../base/core/errors.js';
import type { CallResult } from '../call-result.js';

/** Asks a member for the answer of a query, as soon as that is not the one that the watch has. */
export interface WatchRequest {
  /** The call. */
  readonly $watch: Uint8Array;
  /** That of the last answer; `null` before the first. */
  readonly digest: string | null;
  /** See `SentRounds`. */
  readonly round?: number;
}

/** With the digest of the request and no result, it says that the watch is to ask again. */
export interface WatchAnswer {
  readonly digest: string | null;
  readonly result?: CallResult;
}

/** Asks a member to show that it takes part in the cluster, by a linearizable read. */
export const READ = '$read';

/** The answer to {@link READ}; `null` from quorate 0.2, and when a member asks itself. */
export type ReadAnswer = null | {
  /** How many watch requests of the asker the member holds, by round. */
  readonly rounds: Readonly<Record<number, number>>;
  /** See `ProgramFacts.wanted`. */
  readonly wanted: number;
};

/** How long a request waits on a member while nothing changes, in milliseconds. So that of a client which is gone ends. */
export const WAIT_MS = 30_000;

/** How long its client waits. */
export const WATCH_TIMEOUT_MS = WAIT_MS + 10_000;

/** How often the member is probed while watches wait there, and how long it may take, in milliseconds. */
export const PROBE_MS = 1500;

/** Members keep the call of each watch. */
const MOST_CALL_BYTES = 4096;

/** @throws QuorateError with code `too-large` */
export function checkWatchedCall(call: Uint8Array): Uint8Array {
  if (call.length <= MOST_CALL_BYTES) return call;
  const found = `the arguments of the watched query take ${call.length} bytes, and ${MOST_CALL_BYTES} are allowed`;
  throw new QuorateError('too-large', `${found}; store them in the state, and pass their key`);
}

/** Code `too-many-watches`. */
export function tooManyWatches(whose: string, maxWatches: number): QuorateError {
  const remedy = 'end unused watches, or raise maxWatches';
  return new QuorateError('too-many-watches', `${whose} has reached its limit of ${maxWatches} watches; ${remedy}`);
}
