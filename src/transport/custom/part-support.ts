/**
 * Previous release: 1.1.0 cannot join parts, so a peer is asked before a message is split. The question is a packet that
 * 1.1.0 takes for an address probe, and returns unchanged. This release returns another body.
 */
import { equalBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { holdProcess } from '../../core/waiting/process-hold.ts';

export const PROBE_CHANNEL = 'quorate.address-probe';
export const ECHO_CHANNEL = 'quorate.address-echo';

/** Address probes are text, so they have neither of these bodies. */
const QUESTION = /* @__PURE__ */ Uint8Array.of(0);
const JOINS_PARTS = /* @__PURE__ */ Uint8Array.of(1);

/** How long a large message waits for the answer, and how often the question is repeated. */
const ANSWER_MS = 1000;
/** How long an answer holds, since the peer may be rolled back. */
const VALID_MS = 2 * ANSWER_MS;

/** The answer to a probe. Previous release: 1.1.0 needs the echo of its own probes to choose among addresses. */
export function answerTo(probe: Uint8Array): Uint8Array {
  return equalBytes(probe, QUESTION) ? JOINS_PARTS : probe;
}

/** Whether one peer can join parts. */
export class PartSupport {
  /** `undefined` until the peer has answered. */
  joinsParts: boolean | undefined;
  readonly #clock: Clock;
  readonly #ask: (question: Uint8Array) => void;
  readonly #onDecided: () => void;
  #answeredAt = -Infinity;
  #askedAt = -Infinity;
  /** Whether a question went unanswered, and nothing has come from the peer since. */
  #isSilent = false;
  #endWait: (() => void) | undefined;

  constructor(clock: Clock, ask: (question: Uint8Array) => void, onDecided: () => void) {
    this.#clock = clock;
    this.#ask = ask;
    this.#onDecided = onDecided;
  }

  /** Whether large messages must wait for an answer. */
  get isPending(): boolean {
    return this.#endWait !== undefined;
  }

  /** Called for each message that is large, or may have failed for its size. */
  refresh(): void {
    const now = this.#clock.now();
    const mustWait = !this.#isSilent && now - this.#answeredAt >= VALID_MS;
    if (!mustWait && now - this.#askedAt < ANSWER_MS) return;
    this.#askedAt = now;
    if (mustWait && this.#endWait === undefined) {
      const [release, cancel] = [holdProcess(this.#clock), this.#clock.after(ANSWER_MS, () => this.giveUp())];
      this.#endWait = () => (release(), cancel());
    }
    this.#ask(QUESTION);
  }

  recordPacket(): void {
    this.#isSilent = false;
  }

  recordEcho(body: Uint8Array): void {
    this.joinsParts = equalBytes(body, JOINS_PARTS);
    this.#answeredAt = this.#clock.now();
    this.#decide();
  }

  /** Ends the wait without an answer. */
  giveUp(): void {
    this.#isSilent = true;
    this.#decide();
  }

  #decide(): void {
    this.#endWait?.();
    this.#endWait = undefined;
    this.#onDecided();
  }
}
