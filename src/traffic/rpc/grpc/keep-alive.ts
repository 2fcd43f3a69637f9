import type { Http2Session } from 'node:http2';
import type { Cancel, Clock } from '../../../base/core/clock.js';
import { TimeoutError } from '../../../base/core/errors.js';
import { onDeadline } from '../../../base/waiting/index.js';

/** The system checks a silent connection after so many milliseconds. It does so also after a GOAWAY, when Node.js sends no ping. */
export const TCP_KEEP_ALIVE_MS = 60_000;

/** How a connection is checked. */
export interface KeepAlive {
  readonly clock: Clock;
  /** The pause before each ping; `Infinity` for none. */
  readonly intervalMs: number;
  /** How long the peer has to answer. */
  readonly timeoutMs: number;
  /** Whether a ping is due now. @defaultValue always */
  readonly isNeeded?: () => boolean;
}

/**
 * Pings the peer of a session until that closes, and destroys it when the peer does not answer.
 *
 * @returns a function that sends the next ping at once, unless one is under way
 */
export function keepAlive(session: Http2Session, { clock, intervalMs, timeoutMs, isNeeded }: KeepAlive): () => void {
  let cancel: Cancel;
  let isUnderWay = false;
  const wait = (): void =>
    void (cancel = onDeadline(clock, intervalMs, () => (isNeeded?.() === false ? wait() : ping())));
  const ping = (): void => {
    if (isUnderWay || session.destroyed || session.closed) return; // Node.js sends no ping after a GOAWAY
    isUnderWay = true;
    cancel();
    cancel = onDeadline(clock, timeoutMs, () => session.destroy(new TimeoutError('the ping', timeoutMs)));
    session.ping(() => {
      isUnderWay = false;
      cancel();
      if (!session.destroyed) wait();
    });
  };
  wait();
  session.once('close', () => cancel());
  return ping;
}
