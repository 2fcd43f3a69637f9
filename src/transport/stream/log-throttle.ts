/** How many refused peers are remembered. They take a few hundred kilobytes. */
const MAX_REMEMBERED = 1024;

/**
 * Tracks which problems were reported for each peer, so that repeated refusals do not flood the log. Evicts the oldest
 * peer when full.
 */
export class LogThrottle {
  /** The reasons already reported, by peer. They are constants, never text from a peer, so each set stays small. */
  readonly #reasons = new Map<string, Set<string>>();
  readonly #limit: number;

  constructor(limit: number = MAX_REMEMBERED) {
    this.#limit = limit;
  }

  /** Records a reason, and returns whether it is new since the peer last connected. */
  shouldReport(peer: string, reason: string): boolean {
    const reasons = this.#reasons.get(peer) ?? this.#remember(peer);
    if (reasons.has(reason)) return false;
    reasons.add(reason);
    return true;
  }

  /** The peer has connected, so its next problem is reported again. */
  connected(peer: string): void {
    this.#reasons.delete(peer);
  }

  #remember(peer: string): Set<string> {
    const [oldest] = this.#reasons.keys();
    if (this.#reasons.size >= this.#limit && oldest !== undefined) this.#reasons.delete(oldest);
    const reasons = new Set<string>();
    this.#reasons.set(peer, reasons);
    return reasons;
  }
}
