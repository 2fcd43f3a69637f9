import type { Socket } from 'node:net';
import { sum } from '../../../core/arithmetic.ts';
import type { Clock } from '../../../core/clock.ts';
import { systemClock } from '../../../core/system.ts';
import { waitAtMost } from '../../../core/waiting/index.ts';
import { CLOSE_MS, DRAIN_MS } from '../../../core/waiting/work.ts';

const PROBE_AFTER_MS = 2 * CLOSE_MS;

/** The open sockets of a driver's pool. `pg` and `mysql2` wait for a silent server without a limit when a pool ends. */
export class PoolSockets {
  readonly #clock: Clock;
  readonly #open = new Set<Socket>();

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
  }

  add(socket: Socket): void {
    this.#open.add(socket);
    socket.once('close', () => this.#open.delete(socket));
  }

  /**
   * Waits for the pool to end, so that a long transaction can commit. After 9 s without a byte from the server, it
   * destroys the remaining sockets. Their statements reject.
   *
   * @param probe - opens a short-lived connection, on which a healthy server answers even if a transaction is silent
   */
  async closeAfter(ended: Promise<void>, probe?: () => Socket): Promise<void> {
    // The only errors are those of connections that have already broken.
    const hasEnded = ended.catch(() => {}).then(() => true);
    for (let silentMs = 0; silentMs < DRAIN_MS + CLOSE_MS;) {
      if (probe !== undefined && silentMs === PROBE_AFTER_MS) this.add(probe());
      const sockets = [...this.#open];
      const bytesRead = (): number => sum(sockets.map((socket) => socket.bytesRead));
      const before = bytesRead();
      if (await waitAtMost({ clock: this.#clock, timeoutMs: CLOSE_MS }, hasEnded)) break;
      silentMs = bytesRead() > before ? 0 : silentMs + CLOSE_MS;
    }
    for (const socket of this.#open) socket.destroy();
  }
}
