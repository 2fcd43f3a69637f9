/**
 * A follower tells the leader of its sessions each half tick, and ZooKeeper grants no TTL below two ticks. So this share of the TTL
 * after a request, the follower has passed it on.
 */
const PASSED_ON_SHARE = 1 / 4;

interface Renewal {
  readonly sentAt: number;
  readonly answeredAt: number;
}

/**
 * Which renewal of a session the leader has certainly counted. The leader ends sessions, but it does not count the writes that a
 * follower forwards, only the follower's reports. A write that is answered proves that the reports before it have arrived.
 */
export class Renewals {
  readonly #passedOnMs: number;
  /** Those that are answered and perhaps not yet counted, in order: a few, of the last quarter of the TTL. */
  readonly #unproven: Renewal[] = [];
  #countedAt: number;

  /** @param openedAt - when the session was asked for: the leader opens it */
  constructor(ttlMs: number, openedAt: number) {
    this.#passedOnMs = ttlMs * PASSED_ON_SHARE;
    this.#countedAt = openedAt;
  }

  /** When the last renewal was sent that the leader has counted. */
  get countedAt(): number {
    return this.#countedAt;
  }

  /** Takes a renewal that was a write, and was answered. */
  add(renewal: Renewal): void {
    const unproven = this.#unproven;
    unproven.push(renewal);
    while (unproven[0]!.answeredAt + this.#passedOnMs <= renewal.sentAt) this.#countedAt = unproven.shift()!.sentAt;
  }
}
