import type { Duplex } from 'node:stream';
import type { Clock } from '../../../base/core/clock.js';
import { systemClock } from '../../../base/core/system.js';
import { waitAtMost } from '../../../base/waiting/index.js';
import { CLOSE_MS, DRAIN_MS } from '../../../base/waiting/work.js';

/** The open sockets of a driver's pool. `pg` and `mysql2` wait for a silent server without a limit when a pool ends. */
export class PoolSockets {
  readonly #clock: Clock;
  readonly #open = new Set<Duplex>();

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
  }

  add(socket: Duplex): void {
    this.#open.add(socket);
    socket.once('close', () => this.#open.delete(socket));
  }

  /** Waits for the pool to end, for at most 9 s, and then destroys the remaining sockets. Their statements reject. */
  async closeAfter(ended: Promise<void>): Promise<void> {
    // The only errors are those of connections that have already broken.
    await waitAtMost(
      { clock: this.#clock, timeoutMs: DRAIN_MS + CLOSE_MS },
      ended.catch(() => {}),
    );
    for (const socket of this.#open) socket.destroy();
  }
}
