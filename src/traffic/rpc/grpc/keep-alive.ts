import type { Http2Session } from 'node:http2';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { TimeoutError } from '../../../core/errors.ts';
import { onDeadline } from '../../../core/waiting/index.ts';

/**
 * The idle time before the OS sends TCP keep-alive probes. They also work after a GOAWAY, when Node.js sends no pings.
 */
export const TCP_KEEP_ALIVE_MS = 60_000;

/** Options of {@link keepAlive}. */
export interface KeepAliveOptions {
  readonly clock: Clock;
  /** The interval between pings; `Infinity` disables them. */
  readonly intervalMs: number;
  /** How long the peer has to answer. */
  readonly timeoutMs: number;
  /** Whether a ping is due now. @defaultValue always */
  readonly isNeeded?: () => boolean;
}

/**
 * Pings a session's peer periodically, and destroys the session if a ping times out.
 *
 * @returns a function that sends a ping immediately, unless one is in flight
 */
export function keepAlive(
  session: Http2Session,
  { clock, intervalMs, timeoutMs, isNeeded }: KeepAliveOptions,
): () => void {
  let cancel: Cancel;
  let isInFlight = false;
  const schedulePing = (): void =>
    void (cancel = onDeadline(clock, intervalMs, () => (isNeeded?.() === false ? schedulePing() : ping())));
  const ping = (): void => {
    if (isInFlight || session.destroyed || session.closed) return; // Node.js sends no ping after a GOAWAY
    isInFlight = true;
    cancel();
    cancel = onDeadline(clock, timeoutMs, () => session.destroy(new TimeoutError('the ping', timeoutMs)));
    session.ping(() => {
      isInFlight = false;
      cancel();
      if (!session.destroyed) schedulePing();
    });
  };
  schedulePing();
  session.once('close', () => cancel());
  return ping;
}
