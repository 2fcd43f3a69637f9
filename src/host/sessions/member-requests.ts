/** Sends a route's requests, with timeouts that allow for the measured round trip to each member. */
import { isBytes } from '../../core/bytes.ts';
import type { NodeId } from '../../core/node-id.ts';
import { sleepInBackground } from '../../core/waiting/index.ts';
import type { RequestHooks } from '../requests/late-requests.ts';
import type { ChannelRequests, RequestOptions } from '../requests/request.ts';
import { Attempts, callEndedError, type RetriedCall } from './attempts.ts';

/** Round trips up to this duration, in milliseconds, fit within the normal timeouts and do not extend them. */
const FAST_ROUND_TRIP_MS = 250;

/** The longest round trip to allow for, in milliseconds. */
const MAX_ROUND_TRIP_MS = 15_000;

/** A command above this size is expensive to send twice. */
const LARGE_COMMAND_BYTES = 4096;

/**
 * The delay before a large command is resent to a member that may still have an earlier attempt, in milliseconds. If
 * the member commits that attempt in the meantime, the command is not sent again.
 */
const LARGE_RESEND_DELAY_MS = 500;

/**
 * Sends requests to cluster members, and extends the timeouts for slow members. Round trips are measured only from
 * actual answers, so a dead member is detected as quickly as with fixed timeouts.
 */
export class MemberRequests {
  readonly #requests: ChannelRequests;
  /** The last round trip to each slow member, in milliseconds. */
  readonly #roundTrips = new Map<NodeId, number>();
  /** The pings that have timed out since each member's last answer. */
  readonly #latePings = new Map<NodeId, Attempts>();

  constructor(requests: ChannelRequests, ownId: NodeId) {
    this.#requests = requests;
    requests.ownId = ownId;
    requests.onPeerUp.add((id) => this.#recordRoundTrip(id, 0));
  }

  /** Whether this process has a member that serves clients. That may begin after the route was created. */
  get reachesOwnMember(): boolean {
    return this.#requests.servesLog;
  }

  /** Sends a request to any member, including the member of this process. */
  request(id: NodeId, body: unknown, options: RequestOptions, hooks?: RequestHooks): Promise<unknown> {
    return this.#requests.request(id, body, options, hooks);
  }

  /** Sends a single request, or one attempt of `call`. */
  send(id: NodeId, body: unknown, options: RequestOptions, call?: RetriedCall): Promise<unknown> {
    if (call === undefined) return this.request(id, body, options);
    const send = (): Promise<unknown> => this.#send(id, body, options, call);
    if (!isBytes(body) || body.length <= LARGE_COMMAND_BYTES || !call.waitsFor(id)) return send();
    return sleepInBackground(this.#requests.clock, LARGE_RESEND_DELAY_MS, options.signal).then(send);
  }

  #send(id: NodeId, body: unknown, options: RequestOptions, call: RetriedCall): Promise<unknown> {
    const requests = this.#requests;
    if (call.isEnded) return Promise.reject(callEndedError());
    if (!this.#roundTrips.has(id)) return this.request(id, body, options, call);
    const sentAt = requests.clock.now();
    const timeoutMs = this.#extendTimeout(id, options.timeoutMs ?? requests.timeoutMs);
    return this.request(id, body, { ...options, timeoutMs }, call).then((answer) => {
      // The duration includes the member's work, so it is only an upper bound.
      this.#recordRoundTrip(id, Math.min(requests.clock.now() - sentAt, this.#roundTrips.get(id) ?? 0));
      return answer;
    });
  }

  /** Runs a request that the member answers at once, and measures its round trip, even if it times out. */
  async ping(
    id: NodeId,
    timeoutMs: number,
    request: (timeoutMs: number, hooks: RequestHooks) => Promise<unknown>,
  ): Promise<unknown> {
    const { clock } = this.#requests;
    const sentAt = clock.now();
    const elapsedMs = (): number => clock.now() - sentAt;
    const answer = await request(this.#extendTimeout(id, timeoutMs), {
      trackLate: (late) => {
        const pings = this.#latePings.get(id) ?? new Attempts((ms) => this.#recordRoundTrip(id, ms as number));
        this.#latePings.set(id, pings);
        pings.trackLate({ ...late, answer: late.answer.then(elapsedMs) });
      },
    });
    this.#recordRoundTrip(id, elapsedMs());
    return answer;
  }

  #extendTimeout(id: NodeId, timeoutMs: number): number {
    return timeoutMs + 2 * (this.#roundTrips.get(id) ?? 0);
  }

  #recordRoundTrip(id: NodeId, roundTripMs: number): void {
    this.#latePings.get(id)?.end();
    this.#latePings.delete(id);
    if (roundTripMs <= FAST_ROUND_TRIP_MS) this.#roundTrips.delete(id);
    else this.#roundTrips.set(id, Math.min(roundTripMs, MAX_ROUND_TRIP_MS));
  }
}
