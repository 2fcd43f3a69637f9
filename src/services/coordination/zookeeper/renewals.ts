/**
 * The longest time until the ZooKeeper leader learns of a renewal, as a fraction of the session's TTL. A follower
 * reports its active sessions every half `tickTime`, and a TTL is at least twice `tickTime`.
 */
const REPORT_DELAY_FRACTION = 1 / 4;

interface Renewal {
  readonly sentAt: number;
  readonly answeredAt: number;
}

/**
 * Tracks the latest renewal of a session that is known to have reached the ZooKeeper leader. An acknowledgement alone
 * does not prove that, because the leader extends a session only when a follower's periodic report mentions it. A
 * renewal is confirmed by a later acknowledged write, sent after that report was due.
 */
export class Renewals {
  readonly #reportDelayMs: number;
  /**
   * Acknowledged renewals that the leader may not have counted yet, oldest first. They span about a quarter of the TTL.
   */
  readonly #unconfirmedRenewals: Renewal[] = [];
  #countedAt: number;

  /**
   * @param openedAt - when the session was requested; this time needs no confirmation, because the leader itself opens
   *   sessions
   */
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
    const unconfirmed = this.#unconfirmedRenewals;
    unconfirmed.push(renewal);
    while (unconfirmed[0]!.answeredAt + this.#reportDelayMs <= renewal.sentAt)
      this.#countedAt = unconfirmed.shift()!.sentAt;
  }
}
