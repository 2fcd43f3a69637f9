/**
 * A follower reports its sessions to the leader every half tick, and the minimum TTL is two ticks. So a renewal is
 * reported within this fraction of the TTL.
 */
const REPORT_DELAY_FRACTION = 1 / 4;

interface Renewal {
  readonly sentAt: number;
  readonly answeredAt: number;
}

/**
 * Tracks the latest renewal of a session that the leader has certainly counted. The leader expires sessions based on
 * followers' reports, not on forwarded writes. An acknowledged write proves that all earlier reports have arrived.
 */
export class Renewals {
  readonly #reportDelayMs: number;
  /**
   * Acknowledged renewals that the leader may not have counted yet, oldest first. They span about a quarter of the TTL.
   */
  readonly #unproven: Renewal[] = [];
  #countedAt: number;

  /** @param openedAt - when the session was requested; this counts immediately, since the leader opens sessions */
  constructor(ttlMs: number, openedAt: number) {
    this.#reportDelayMs = ttlMs * REPORT_DELAY_FRACTION;
    this.#countedAt = openedAt;
  }

  /** The send time of the last renewal that the leader has counted. */
  get countedAt(): number {
    return this.#countedAt;
  }

  /** Records an acknowledged renewal, which must have been a write. */
  add(renewal: Renewal): void {
    const unproven = this.#unproven;
    unproven.push(renewal);
    while (unproven[0]!.answeredAt + this.#reportDelayMs <= renewal.sentAt) this.#countedAt = unproven.shift()!.sentAt;
  }
}
