/**
 * Decides which address to use when a peer's stored address differs from the address that the peer announces. Either
 * the peer has moved, or the stored address is a proxy. A custom transport may lose packets silently, so it sends
 * probes to the stored address and to a fallback address, and the peer echoes each probe that arrives.
 */
import { decoder, encoder } from '../../../base/core/utf8.ts';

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

  /**
   * Counts a packet from the peer, and probes if it is due. The transport has no timers, so the exponential backoff
   * between probes is measured in packets.
   */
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

  /**
   * The body of a probe to the fallback address. It includes the echo count, so a duplicated echo is counted only once.
   */
  #fallbackProbe(): string {
    return `${this.#fallbackEchoes} ${this.fallback}`;
  }
}
