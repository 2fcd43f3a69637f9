/**
 * A member that cannot run a watched query forwards the long poll to another member. To detect a lost request, it sends
 * periodic probes (`READ`), whose answers say which requests the other member still holds.
 */
import type { Cancel, Clock } from '../../../core/clock.ts';
import { withAnySignal } from '../../../core/waiting/index.ts';
import type { RequestHooks } from '../../../host/requests/late-requests.ts';
import type { RequestOptions } from '../../../host/requests/request.ts';
import { every } from '../../../host/requests/every.ts';
import { PROBE_MS, READ, WATCH_TIMEOUT_MS, type WatchRequest } from './protocol.ts';
import { SentRounds } from './rounds.ts';

type Ask = (request: WatchRequest | typeof READ, options: RequestOptions, hooks?: RequestHooks) => Promise<unknown>;

/**
 * Stands in for the answer to a failed probe. It lists no pending requests, so the open watch requests count as lost
 * and are sent again.
 */
const NO_ANSWER = { rounds: {} };

/** Passes watch requests on to one other member, and probes that member while they wait, as a client does. */
export class WatchForwarder {
  readonly #clock: Clock;
  readonly #ask: Ask;
  readonly #rounds = new SentRounds();
  #pendingCount = 0;
  #lastProbeAnswer: unknown;
  #stopProbing: Cancel = () => {};

  constructor(clock: Clock, ask: Ask) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /** @throws QuorateError with code `unavailable` if the request or its answer was lost */
  async forward(request: WatchRequest, callerSignal?: AbortSignal, hooks?: RequestHooks): Promise<unknown> {
    if (this.#pendingCount++ === 0) this.#stopProbing = every(this.#clock, PROBE_MS, () => this.#probe());
    try {
      return await this.#rounds.track((round, lost) =>
        withAnySignal([callerSignal, lost], (signal) =>
          this.#ask({ ...request, round }, { signal, timeoutMs: WATCH_TIMEOUT_MS }, ...(hooks ? [hooks] : [])),
        ),
      );
    } finally {
      if (--this.#pendingCount === 0) this.#stopProbing();
    }
  }

  async #probe(): Promise<void> {
    this.#rounds.next(this.#lastProbeAnswer);
    this.#lastProbeAnswer = NO_ANSWER;
    this.#lastProbeAnswer = await this.#ask(READ, { timeoutMs: PROBE_MS }).catch(() => NO_ANSWER);
  }
}
