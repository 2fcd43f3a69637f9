import { isIP, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { ByteStreamListener } from '../stream/byte-stream.ts';

const LOOKUP = 'the DNS lookup';

/** Follows a dialed socket through its lookup, connect and TLS handshake, so that a timeout can name the slow step. */
export class DialSteps {
  /** The step that is not finished, such as `the TLS handshake`. */
  pending: string | undefined;
  /** Told of each step that the remote machine has answered. */
  listener: ByteStreamListener | null = null;

  /** What to do if the pending step never finishes, unless the usual advice applies. */
  get remedy(): string | undefined {
    return this.pending === LOOKUP ? 'check its host name, and the DNS server' : undefined;
  }

  /** @param lastStep - the step that follows when the socket is ready */
  watch(socket: Socket, host: string, lastStep?: string): void {
    const advance = (step: string | undefined): void => {
      this.pending = step;
      this.listener?.progressed?.();
    };
    this.pending = isIP(host) === 0 ? LOOKUP : 'the TCP connect';
    socket.once('lookup', () => (this.pending = 'the TCP connect'));
    socket.once('connect', () => advance(socket instanceof TLSSocket ? 'the TLS handshake' : lastStep));
    socket.once('secureConnect', () => advance(lastStep));
  }
}

/**
 * How long Node.js tries each address of a host: a quarter of the timeout, and at least its default of 500 ms, which is too
 * short for distant peers.
 */
export function attemptTimeoutOption(timeoutMs: number): { autoSelectFamilyAttemptTimeout: number } {
  return { autoSelectFamilyAttemptTimeout: Math.max(500, Math.floor(timeoutMs / 4)) };
}
