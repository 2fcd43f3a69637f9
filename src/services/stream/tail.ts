import type { Cancel } from '../../core/clock.ts';
import { linkAbort, WakeablePause } from '../../core/waiting/index.ts';
import { outsideTrace } from '../../host/requests/traced.ts';
import type { StreamInfo } from './engine.ts';
import type { StreamLink } from './link.ts';
import type { Offsets } from './position.ts';

/** A reader that waits for records. */
export interface Follower {
  readonly offsets: Offsets;
  /** Called when a partition may have new records. `end` is the partition's end offset, if known. */
  wake(partition: number, end?: number): void;
}

/** Wakes the readers of a stream in this process. They share one watch, and one poll of all partitions. */
export class Tail {
  readonly #link: StreamLink;
  readonly #info: StreamInfo;
  readonly #followers = new Set<Follower>();
  #watching: AbortController | undefined;

  constructor(link: StreamLink, info: StreamInfo) {
    this.#link = link;
    this.#info = info;
  }

  follow(follower: Follower): Cancel {
    this.#followers.add(follower);
    if (this.#watching === undefined) void outsideTrace(() => this.#watch((this.#watching = new AbortController())));
    return () => {
      if (!this.#followers.delete(follower) || this.#followers.size > 0) return;
      this.#watching?.abort();
      this.#watching = undefined;
    };
  }

  /** Wakes the readers of a partition that has new records. */
  appended(partition: number): void {
    for (const follower of this.#followers) if (follower.offsets.has(partition)) follower.wake(partition);
  }

  async #watch(watching: AbortController): Promise<void> {
    const link = this.#link;
    const { clock, engine, pollMs } = link;
    const { signal } = watching;
    const pause = new WakeablePause(clock);
    const unlink = linkAbort(watching, [link.closed]);
    const unwatch = engine.watch(this.#info, (partition) =>
      partition === null ? pause.wake() : this.appended(partition),
    );
    for (await pause.wait(pollMs, signal); !signal.aborted; await pause.wait(pollMs, signal)) {
      // After an error, wake all readers, so that their own reads report it.
      const bounds = await link.attempt(signal, (signal) => engine.bounds(this.#info, { signal })).catch(() => null);
      for (const follower of this.#followers)
        for (const [partition, offset] of follower.offsets)
          if (bounds?.[partition]?.end !== offset) follower.wake(partition, bounds?.[partition]?.end);
    }
    unwatch();
    unlink();
  }
}
