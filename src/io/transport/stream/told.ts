/** How many refused peers are remembered. They take a few hundred kilobytes. */
const MAX_REMEMBERED = 1024;

/**
 * Tracks which problems were reported for each peer, so that repeated refusals do not flood the log. Evicts the oldest
 * peer when full.
 */
export class Told {
  /** The reasons are constants, never a peer's text, so each set is small. */
  readonly #reasons = new Map<string, Set<string>>();
  readonly #limit: number;

  constructor(limit: number = MAX_REMEMBERED) {
    this.#limit = limit;
  }

  /** Records a reason, and returns whether it is new since the peer last connected. */
  isNews(who: string, reason: string): boolean {
    const reasons = this.#reasons.get(who) ?? this.#remember(who);
    if (reasons.has(reason)) return false;
    reasons.add(reason);
    return true;
  }

  /** The peer has connected, so its next problem is reported again. */
  connected(who: string): void {
    this.#reasons.delete(who);
  }

  #remember(who: string): Set<string> {
    const [oldest] = this.#reasons.keys();
    if (this.#reasons.size >= this.#limit && oldest !== undefined) this.#reasons.delete(oldest);
    const reasons = new Set<string>();
    this.#reasons.set(who, reasons);
    return reasons;
  }
}
