import { ResendError } from '../../../host/sessions/route-errors.ts';
import type { ReadAnswer } from './protocol.ts';

/*
 * Detects lost long polls. To a client, a lost watch request or answer looks the same as a query that has not changed.
 * So the client probes the member periodically, and tags each request with a round: the number of probes sent so far.
 * The member replies to a probe with its count of pending requests per round, and the client resends a round whose
 * count is too low.
 */

/** The abort reason when the member has none of a round's requests: each was either lost or already answered. */
export class RoundMissingError extends ResendError {
  static override get name(): string {
    return 'RoundMissingError';
  }

  /** @internal */
  override ofQuorate?(): void {}
}

/** The open watch requests of a client. */
export class SentRounds {
  readonly #openByRound = new Map<number, { count: number; readonly lost: AbortController }>();
  #probeCount = 0;

  /** Counts a request while it is open. The signal aborts if it must be sent again. */
  async track<Answer>(ask: (round: number, lost: AbortSignal) => Promise<Answer>): Promise<Answer> {
    const round = this.#probeCount;
    const open = this.#openByRound.get(round) ?? { count: 0, lost: new AbortController() };
    this.#openByRound.set(round, open);
    open.count++;
    try {
      return await ask(round, open.lost.signal);
    } finally {
      if (--open.count === 0) this.#openByRound.delete(round);
    }
  }

  /**
   * Begins the next round, and aborts each round for which the member was missing a request.
   *
   * @param answer - the answer to the previous probe. Watch answers that were in flight then have arrived by now
   */
  next(answer: unknown): void {
    const probedRound = this.#probeCount++;
    const memberCounts = (answer as ReadAnswer | undefined)?.rounds;
    if (memberCounts === undefined) return;
    for (const [round, { count, lost }] of this.#openByRound) {
      const LostError = memberCounts[round] === undefined ? RoundMissingError : ResendError;
      if (round < probedRound && count > (memberCounts[round] ?? 0))
        lost.abort(new LostError('unavailable', 'a message of a watch was lost'));
    }
  }
}

/** The watch requests that a member holds, by client and round. */
export class HeldRounds {
  readonly #clients = new Map<string, Map<number, number>>();

  /** Counts a request until it is answered. */
  track(client: string, round: number, answer: Promise<unknown>): Promise<unknown> {
    this.#add(client, round, 1);
    return answer.finally(() => this.#add(client, round, -1));
  }

  countsOf(client: string): Record<number, number> {
    return Object.fromEntries(this.#clients.get(client) ?? []);
  }

  #add(client: string, round: number, change: number): void {
    const rounds = this.#clients.get(client) ?? new Map<number, number>();
    this.#clients.set(client, rounds.set(round, (rounds.get(round) ?? 0) + change));
    if (rounds.get(round) === 0) rounds.delete(round);
    if (rounds.size === 0) this.#clients.delete(client);
  }
}
