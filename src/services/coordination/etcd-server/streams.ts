import type { Clock } from '../../../core/clock.ts';
import { linkAbort, WakeablePause } from '../../../core/waiting/index.ts';
import { every } from '../../../host/requests/every.ts';
import type { Fields } from '../etcd-gateway/fields.ts';
import type { EtcdResponse } from '../etcd-gateway/responses.ts';
import { toEtcdError, noLeaderError } from './errors.ts';

/**
 * The member checks for a leader every `LEADER_CHECK_MS`. After `MAX_MISSES` failed checks in a row, it ends the
 * streams that require a leader. The total is longer than an election, because ending a stream forces its client to
 * list all its keys again.
 */
const [LEADER_CHECK_MS, MAX_MISSES] = [500, 6];

/** Ends all streams when the server stops, and the streams that require a leader when the member has none. */
export class StreamTerminator {
  readonly #stopping: AbortSignal;
  readonly #streamsNeedingLeader = new Set<AbortController>();
  /** Stops the periodic leader check. */
  readonly close: () => void;

  constructor(clock: Clock, hasLeader: () => boolean, stopping: AbortSignal) {
    let misses = 0;
    this.#stopping = stopping;
    this.close = every(clock, LEADER_CHECK_MS, async () => {
      misses = hasLeader() ? 0 : misses + 1;
      if (misses >= MAX_MISSES) for (const controller of this.#streamsNeedingLeader) controller.abort(noLeaderError());
    });
  }

  /**
   * Runs a stream, and converts its errors to etcd's form.
   *
   * @param open - receives a signal that aborts when the stream must end
   */
  async *run(
    open: (signal: AbortSignal) => AsyncIterable<EtcdResponse>,
    call: { readonly signal: AbortSignal; readonly needsLeader: boolean },
  ): AsyncGenerator<EtcdResponse> {
    const controller = new AbortController();
    const unlink = linkAbort(controller, [call.signal, this.#stopping]);
    if (call.needsLeader) this.#streamsNeedingLeader.add(controller);
    try {
      yield* open(controller.signal);
    } catch (error) {
      throw controller.signal.aborted ? controller.signal.reason : toEtcdError(error);
    } finally {
      this.#streamsNeedingLeader.delete(controller);
      unlink();
      controller.abort();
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
  const [arrival, spaceAvailable] = [new WakeablePause(clock), new WakeablePause(clock)];
  const pending: Fields[] = [];
  const state = { isOver: false };
  const reading = (async () => {
    for await (const request of requests) {
      pending.push(request);
      arrival.wake();
      while (pending.length === MAX_BATCH && !signal.aborted) await spaceAvailable.wait(Infinity, signal);
      if (signal.aborted) return;
    }
  })();
  const end = (): void => ((state.isOver = true), arrival.wake());
  reading.then(end, end);
  while (!state.isOver || pending.length > 0) {
    signal.throwIfAborted();
    if (pending.length === 0) await arrival.wait(Infinity, signal);
    else {
      spaceAvailable.wake();
      yield pending.splice(0);
    }
  }
  await reading;
}
