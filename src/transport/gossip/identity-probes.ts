import { randomBytes } from 'node:crypto';
import { ClosedError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { systemClock } from '../../core/system.ts';
import { backOffMs, waitAtMost } from '../../core/waiting/index.ts';
import type { Endpoint, Target } from '../udp/target.ts';

const NONCE_BYTES = 8;

/**
 * Pads an identity request to at least the size of its reply. This prevents UDP amplification attacks with a spoofed
 * sender address.
 */
const PADDING_BYTES = 128;

/** The backoff before an unanswered identity request is resent. */
const BACK_OFF = { backoffMs: 100, maxBackoffMs: 1000 };

/** Finds out which node is at an address, by sending `question` packets and matching the answers. */
export class IdentityProbes {
  readonly #localId: NodeId;
  readonly #send: (to: Endpoint, body: Uint8Array) => void;
  readonly #pending = new Map<string, PromiseWithResolvers<NodeId>>();

  /** @param send - sends a question with the given body */
  constructor(localId: NodeId, send: (to: Endpoint, body: Uint8Array) => void) {
    this.#localId = localId;
    this.#send = send;
  }

  /** Resolves to the id of the node at `target`. Retries until an answer arrives or the signal aborts. */
  async identify(target: Target, signal: AbortSignal | undefined): Promise<NodeId> {
    const nonce = randomBytes(NONCE_BYTES);
    const key = nonce.toString('hex');
    const body = Buffer.concat([nonce, Buffer.alloc(PADDING_BYTES)]);
    let cancel = (): void => {};
    const sendProbe = (attempt: number): void => {
      const to = target.endpoint();
      if (to !== null) this.#send(to, body);
      cancel = systemClock.after(backOffMs(BACK_OFF, attempt), () => sendProbe(attempt + 1));
    };
    const probe = Promise.withResolvers<NodeId>();
    this.#pending.set(key, probe);
    try {
      sendProbe(1);
      return (await waitAtMost({ clock: systemClock, signal }, probe.promise))!;
    } finally {
      cancel();
      this.#pending.delete(key);
    }
  }

  /** Returns the body of the answer. If this node sent the question itself, resolves it locally and returns `null`. */
  answer(question: Uint8Array): Uint8Array | null {
    const nonce = question.slice(0, NONCE_BYTES);
    const ownProbe = this.#pending.get(keyOf(nonce));
    ownProbe?.resolve(this.#localId);
    return ownProbe === undefined ? nonce : null;
  }

  onAnswer(from: NodeId, answer: Uint8Array): void {
    const probe = this.#pending.get(keyOf(answer));
    if (from !== this.#localId) probe?.resolve(from);
    else
      probe?.reject(
        new QuorateError('same-id', `the process at that address also has the id ${from}; choose another id`),
      );
  }

  close(): void {
    for (const probe of this.#pending.values()) probe.reject(new ClosedError('the transport'));
  }
}

function keyOf(nonce: Uint8Array): string {
  return nonce.toHex();
}
