import type { IncomingMessage } from 'node:http';
import type { NodeId } from '../../../core/node-id.ts';
import { reasonOf } from '../../../core/reason.ts';
import { systemClock } from '../../../core/system.ts';
import { withTimeout, Lifetime } from '../../../core/waiting/index.ts';
import type { StreamRefusal } from '../../stream/byte-stream.ts';
import type { CheckedStreamOptions } from '../../stream/options.ts';
import { ConnectionRefusedError } from '../../stream/refusal.ts';
import type { PendingStream } from '../../tcp/pending-stream.ts';
import type { WebSocketNodeTransportOptions } from './options.ts';

/** The option `admit`. */
type Admit = NonNullable<WebSocketNodeTransportOptions['admit']>;

/** Calls the option `admit` for incoming streams, and reports its failures. */
export class Admission {
  readonly #admit: Admit;
  readonly #options: CheckedStreamOptions;
  /** The failure reported last, until a peer is admitted. Refused peers keep redialing, and would flood the log. */
  #lastFailure: string | null = null;
  readonly #lifetime = new Lifetime('the transport');

  constructor(admit: Admit, options: CheckedStreamOptions) {
    this.#admit = admit;
    this.#options = options;
  }

  /** Makes the stream's handshake depend on `admit`. The stream keeps the request only until then. */
  guard(stream: PendingStream, request: IncomingMessage): void {
    stream.admit = (id) => {
      stream.admit = undefined;
      return this.#ask(request, id, stream.remote);
    };
  }

  /** Stops reporting, since a call that is still running may fail only because the program is shutting down. */
  close(): void {
    void this.#lifetime.close();
  }

  async #ask(request: IncomingMessage, id: NodeId, remote: string): Promise<StreamRefusal | null> {
    const admit = this.#admit;
    // Shorter than the handshake's own timeout, so that the peer learns why it is refused.
    const limit = {
      clock: systemClock,
      timeoutMs: Math.ceil(0.9 * this.#options.handshakeTimeoutMs),
      letsProcessExit: true,
    };
    try {
      const answer: unknown = await withTimeout({ ...limit, what: 'admit' }, () => admit(request, id));
      if (answer !== true) return { reason: 'not-admitted', detail: `admit did not return true for ${id}` };
      this.#lastFailure = null;
      return null;
    } catch (cause) {
      const detail = `the option admit failed: ${reasonOf(cause)}`;
      if (detail !== this.#lastFailure && !this.#lifetime.isClosed)
        this.#options.report(new ConnectionRefusedError('admit-failed', `${id} at ${remote}`, detail, cause));
      this.#lastFailure = detail;
      return { reason: 'admit-failed', detail };
    }
  }
}
