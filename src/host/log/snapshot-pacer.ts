/**
 * Throttles a snapshot that is serialized while the node keeps applying commands. A commit takes several turns of the
 * event loop, so without pauses in the snapshot, each of those turns would be delayed by the serialization of a chunk.
 */
import type { Clock } from '../../core/clock.ts';

/** After this much work on chunks, the snapshot pauses. */
const WORK_MS = 1;

/** The length of a pause, as a multiple of the time spent on chunks since the last pause. */
const PAUSE_FACTOR = 2.5;
/** Pauses are capped, because a very slow chunk probably waited for I/O instead of using the CPU. */
const MAX_PAUSE_MS = 5;

/** A node that has applied nothing for this long is idle, and its snapshot does not pause. */
const IDLE_MS = 50;

/** Decides when a snapshot pauses. */
export class SnapshotPacer {
  readonly #clock: Clock;
  #workMs = 0;
  #busyUntil = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Reports that commands were applied. */
  markBusy(): void {
    this.#busyUntil = this.#clock.now() + IDLE_MS;
  }

  /** Counts the work on a chunk that began at `startedAt`, and returns how long to pause before the next. */
  pauseMsAfter(startedAt: number): number {
    const now = this.#clock.now();
    this.#workMs += now - startedAt;
    if (this.#workMs < WORK_MS) return 0;
    const pauseMs = Math.min(PAUSE_FACTOR * this.#workMs, MAX_PAUSE_MS);
    this.#workMs = 0;
    return now < this.#busyUntil ? pauseMs : 0;
  }
}
