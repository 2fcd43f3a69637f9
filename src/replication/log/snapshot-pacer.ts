/**
 * Leaves the CPU to commands while a frozen snapshot is serialized. A commit takes several turns of the event loop, and
 * without pauses each turn would wait for a chunk.
 */
import type { Clock } from '../../base/core/clock.js';

/** After this much work on chunks, the snapshot pauses. */
const WORK_MS = 1;

/** A pause lasts this multiple of the work before it. It is capped, since a slow chunk probably waited for I/O. */
const PAUSE_FACTOR = 2.5;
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
