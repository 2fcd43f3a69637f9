/**
 * Checks a stored address that differs from the address that the peer announces. Either the peer has moved, or the
 * stored address is a proxy. `send` may lose packets silently, so the transport probes, and the peer echoes each probe.
 */
import { decoder, encoder } from '../../../base/core/utf8.js';

/** The channel of probes. A peer that does not know it drops them, so its stored address stays in use. */
export const PROBE_CHANNEL = 'quorate.address-probe';
/** The channel on which the body of a probe returns. */
export const ECHO_CHANNEL = 'quorate.address-echo';

/** The round trips that the fallback must complete, so that a slower stored address has time to respond. */
const ECHOES_TO_SWITCH = 3;

/** Chooses between two addresses of a peer. The stored address wins, unless only the fallback responds. */
export class AddressCheck {
  readonly stored: string;
  readonly fallback: string;
  readonly #sendProbe: (address: string, body: Uint8Array) => void;
  #packets = 0;
  #probeAtPacket = 1;
  #fallbackEchoes = 0;
  #isStoredConfirmed = false;

  constructor(stored: string, fallback: string, sendProbe: (address: string, body: Uint8Array) => void) {
    this.stored = stored;
    this.fallback = fallback;
    this.#sendProbe = sendProbe;
  }

  get address(): string {
    return this.#isStoredConfirmed || this.#fallbackEchoes < ECHOES_TO_SWITCH ? this.stored : this.fallback;
  }

  /** Probes with exponential backoff, counted in the peer's packets because the transport has no timers. */
  recordPacket(): void {
    if (++this.#packets < this.#probeAtPacket) return;
    this.#probeAtPacket = 1.5 * this.#packets;
    this.#probe();
  }

  recordEcho(body: Uint8Array): void {
    const probe = decoder.decode(body);
    if (probe === `stored ${this.stored}`) this.#isStoredConfirmed = true;
    else if (probe === this.#fallbackProbe() && ++this.#fallbackEchoes < ECHOES_TO_SWITCH) this.#probe();
  }

  #probe(): void {
    if (this.#isStoredConfirmed) return;
    this.#sendProbe(this.stored, encoder.encode(`stored ${this.stored}`));
    this.#sendProbe(this.fallback, encoder.encode(this.#fallbackProbe()));
  }

  /** Includes the round, so that duplicate echoes count once. */
  #fallbackProbe(): string {
    return `${this.#fallbackEchoes} ${this.fallback}`;
  }
}
