import type { Clock } from '../../../base/core/clock.js';
import { linkAbort, WakeablePause } from '../../../base/waiting/index.js';
import { every } from '../../../replication/state/every.js';
import type { Answer } from '../etcd-gateway/answers.js';
import type { Fields } from '../etcd-gateway/fields.js';
import { inEtcdsWords, noLeader } from './errors.js';

/**
 * Streams end after this many consecutive checks find no leader. That outlasts an election, which should not force
 * clients to relist all their keys.
 */
const [LOOK_MS, LOOKS] = [500, 6];

/** Ends all streams when the server stops, and the streams that require a leader when the member has none. */
export class StreamEnds {
  readonly #stopping: AbortSignal;
  readonly #needLeader = new Set<AbortController>();
  /** Stops the periodic leader check. */
  readonly close: () => void;

  constructor(clock: Clock, hasLeader: () => boolean, stopping: AbortSignal) {
    let misses = 0;
    this.#stopping = stopping;
    this.close = every(clock, LOOK_MS, async () => {
      misses = hasLeader() ? 0 : misses + 1;
      if (misses >= LOOKS) for (const over of this.#needLeader) over.abort(noLeader());
    });
  }

  /**
   * Runs a stream, and converts its errors to etcd's form.
   *
   * @param open - receives a signal that aborts when the stream must end
   */
  async *run(
    open: (signal: AbortSignal) => AsyncIterable<Answer>,
    call: { readonly signal: AbortSignal; readonly needsLeader: boolean },
  ): AsyncGenerator<Answer> {
    const over = new AbortController();
    const unlink = linkAbort(over, [call.signal, this.#stopping]);
    if (call.needsLeader) this.#needLeader.add(over);
    try {
      yield* open(over.signal);
    } catch (error) {
      throw over.signal.aborted ? over.signal.reason : inEtcdsWords(error);
    } finally {
      this.#needLeader.delete(over);
      unlink();
      over.abort();
    }
  }
}

/** How many requests of a stream are read ahead. */
export const MAX_BATCH = 1000;

/**
 * Yields the requests of a stream in batches. A batch holds the requests that arrived while the previous batch was
 * handled.
 */
export async function* inBatches(
  requests: AsyncIterable<Fields>,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<Fields[]> {
  const [arrival, room] = [new WakeablePause(clock), new WakeablePause(clock)];
  const arrived: Fields[] = [];
  const state = { isOver: false };
  const reading = (async () => {
    for await (const request of requests) {
      arrived.push(request);
      arrival.wake();
      while (arrived.length === MAX_BATCH && !signal.aborted) await room.wait(Infinity, signal);
      if (signal.aborted) return;
    }
  })();
  const end = (): void => ((state.isOver = true), arrival.wake());
  reading.then(end, end);
  while (!state.isOver || arrived.length > 0) {
    signal.throwIfAborted();
    if (arrived.length === 0) await arrival.wait(Infinity, signal);
    else {
      room.wake();
      yield arrived.splice(0);
    }
  }
  await reading;
}
