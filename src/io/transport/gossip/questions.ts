import { randomBytes } from 'node:crypto';
import { ClosedError, QuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { systemClock } from '../../../base/core/system.js';
import { backOffMs, deferred, waitAtMost, type Deferred } from '../../../base/waiting/index.js';
import type { Endpoint, Target } from '../udp/target.js';

const NONCE_BYTES = 8;

/** Pads a question to the size of any answer, so that a forged sender address cannot amplify traffic. */
const FILL_BYTES = 128;

/** The backoff before a question is resent. */
const BACK_OFF = { backoffMs: 100, maxBackoffMs: 1000 };

/** Finds out which node is at an address, by sending `question` packets and matching the answers. */
export class Questions {
  readonly #own: NodeId;
  readonly #ask: (to: Endpoint, body: Uint8Array) => void;
  readonly #open = new Map<string, Deferred<NodeId>>();

  /** @param send - sends a question with the given body */
  constructor(own: NodeId, ask: (to: Endpoint, body: Uint8Array) => void) {
    this.#own = own;
    this.#ask = ask;
  }

  /** Resolves to the id of the node at `target`. Retries until an answer arrives or the signal aborts. */
  async who(target: Target, signal: AbortSignal | undefined): Promise<NodeId> {
    const nonce = randomBytes(NONCE_BYTES);
    const key = nonce.toString('hex');
    const body = Buffer.concat([nonce, Buffer.alloc(FILL_BYTES)]);
    let cancel = (): void => {};
    const askAgain = (times: number): void => {
      const to = target.endpoint();
      if (to !== null) this.#ask(to, body);
      cancel = systemClock.after(backOffMs(BACK_OFF, times), () => askAgain(times + 1));
    };
    const asked = deferred<NodeId>();
    this.#open.set(key, asked);
    try {
      askAgain(1);
      return (await waitAtMost({ clock: systemClock, signal }, asked.promise))!;
    } finally {
      cancel();
      this.#open.delete(key);
    }
  }

  /** Returns the body of the answer. If this node sent the question itself, resolves it locally and returns `null`. */
  answer(question: Uint8Array): Uint8Array | null {
    const nonce = question.slice(0, NONCE_BYTES);
    const own = this.#open.get(keyOf(nonce));
    own?.resolve(this.#own);
    return own === undefined ? nonce : null;
  }

  answered(from: NodeId, answer: Uint8Array): void {
    const asked = this.#open.get(keyOf(answer));
    if (from !== this.#own) asked?.resolve(from);
    else
      asked?.reject(
        new QuorateError('same-id', `the process at that address also has the id ${from}; choose another id`),
      );
  }

  close(): void {
    for (const asked of this.#open.values()) asked.reject(new ClosedError('the transport'));
  }
}

function keyOf(nonce: Uint8Array): string {
  return Buffer.from(nonce).toString('hex');
}
