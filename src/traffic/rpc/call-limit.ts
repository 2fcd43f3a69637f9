import type { Cancel } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import { RequestError } from '../../host/requests/request.ts';
import type { CallMemory } from './call-memory.ts';

/** The default of a server's `maxCalls`, on every protocol. */
export const MAX_CALLS = 10_000;

/** The share of `maxCalls` that one peer of a transport may use, so that it cannot lock the others out. */
const PEER_SHARE = 3 / 4;

/** Validates the option `maxCalls`. @throws InvalidOptionError */
export function checkMaxCalls(maxCalls: number): number {
  return maxCalls === Infinity ? maxCalls : checkNumber('maxCalls', maxCalls, { min: 1 });
}

/** The open calls of one kind. */
interface CallCount {
  readonly name: string;
  /** The estimated memory of each call. */
  readonly callBytes: number;
  readonly byPeer: Map<NodeId, number>;
  open: number;
}

/**
 * Limits the open calls of one listener. Streams and single calls are counted separately, so that idle subscriptions
 * do not block other calls.
 */
export class CallLimit {
  readonly #maxCalls: number;
  readonly #memory: CallMemory;
  readonly #single: CallCount;
  readonly #streams: CallCount;

  /** @param callBytes - the estimated memory of an open call in this protocol. @throws InvalidOptionError */
  constructor(maxCalls = MAX_CALLS, memory: CallMemory, callBytes: Readonly<Record<'single' | 'stream', number>>) {
    this.#maxCalls = checkMaxCalls(maxCalls);
    this.#memory = memory;
    this.#single = { name: 'calls', callBytes: callBytes.single, byPeer: new Map(), open: 0 };
    this.#streams = { name: 'streams', callBytes: callBytes.stream, byPeer: new Map(), open: 0 };
  }

  /** Counts a call until the returned function is called. @throws RequestError with code `overloaded` */
  enter(isStream: boolean): Cancel {
    const refusal = this.refusalOf(isStream);
    if (refusal !== undefined) throw refusal;
    return this.add(isStream);
  }

  /** Returns the error for a new call, or `undefined` if there is capacity for it. */
  refusalOf(isStream: boolean, peer?: NodeId): RequestError | undefined {
    const { name, callBytes, byPeer, open } = isStream ? this.#streams : this.#single;
    if (open >= this.#maxCalls) return tooManyCallsError(`${open} open ${name}`);
    const maxOfPeer = PEER_SHARE * this.#maxCalls;
    if (peer !== undefined && open >= maxOfPeer && (byPeer.get(peer) ?? 0) >= maxOfPeer)
      return tooManyCallsError(`${byPeer.get(peer)} open ${name} of one peer`);
    return this.#memory.refusalOf(callBytes, isStream);
  }

  /** Counts a call that `refusalOf` has accepted, until the returned function is called. */
  add(isStream: boolean, peer?: NodeId): Cancel {
    const count = isStream ? this.#streams : this.#single;
    const { callBytes, byPeer } = count;
    count.open++;
    this.#memory.take(callBytes);
    if (peer !== undefined) byPeer.set(peer, (byPeer.get(peer) ?? 0) + 1);
    return () => {
      count.open--;
      this.#memory.release(callBytes);
      if (peer === undefined) return;
      const left = byPeer.get(peer)! - 1;
      if (left === 0) byPeer.delete(peer);
      else byPeer.set(peer, left);
    };
  }
}

function tooManyCallsError(calls: string): RequestError {
  return new RequestError('overloaded', `the server has ${calls}; try again later, or raise its maxCalls`);
}
