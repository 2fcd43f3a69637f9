/**
 * The client side of watched queries. Each watch long-polls a member with the digest of its last result. A periodic
 * probe (`READ`) detects a dead member or a lost request, and the polls are then sent again.
 */
import type { Cancel, Clock } from '../../../core/clock.ts';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { Report, Reporter } from '../../../core/report.ts';
import {
  checkSignal,
  onAbort,
  retryTemporary,
  sleepInBackground,
  holdProcessUntil,
  withAnySignal,
  Lifetime,
} from '../../../core/waiting/index.ts';
import { checkCallOptions } from '../../../host/requests/call-options.ts';
import type { RequestOptions } from '../../../host/requests/request.ts';
import { withAttempts, type RetriedCall } from '../../../host/sessions/attempts.ts';
import { isWorthRepeating } from '../../../host/sessions/retrying-call.ts';
import { ResendError } from '../../../host/sessions/route-errors.ts';
import { unwrapResult } from '../call-result.ts';
import { encodeCall } from '../command.ts';
import type { AnyState, LocalQueries, PlainArguments } from '../define.ts';
import { every } from '../../../host/requests/every.ts';
import {
  checkWatchedCall,
  PROBE_MS,
  READ,
  tooManyWatches,
  WAIT_MS,
  WATCH_TIMEOUT_MS,
  type WatchAnswer,
  type WatchRequest,
} from './protocol.ts';
import { RoundMissingError, SentRounds } from './rounds.ts';

/** Options of a {@link WatchQuery}. */
export interface WatchOptions {
  /** A signal that aborts the watch; the loop throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The answers of a query, for `for await`. Leaving the loop ends the watch, and so do `return()` and `await using`. */
export interface QueryWatch<Answer> extends AsyncIterableIterator<Answer, undefined>, AsyncDisposable {
  /** Ends the watch. Ending it twice is harmless. */
  return(): Promise<IteratorResult<Answer, undefined>>;
}

/**
 * Watches a query: `for await (const seats of client.watch('seatsOf', ['ann']))`. Yields the current answer, then a new
 * one whenever the answer changes. Each answer is linearizable, so none is older than the one before, whichever members
 * fail. A slow reader skips answers, and nothing piles up. The watch ends when its client or member is closed.
 *
 * The loop throws any error of the query, `timeout` when there is no first answer within `callTimeoutMs`, and
 * `too-many-watches` when `maxWatches` is reached. After the first answer the watch survives any outage, and reports
 * outages to `onError`. On a slow link, an answer that arrives after the watch has failed over still counts.
 *
 * @throws InvalidOptionError; QuorateError with code `too-many-watches`, `too-large`, `not-encodable` or `closed`
 */
export type WatchQuery<State extends AnyState> = <Name extends keyof LocalQueries<State>>(
  query: Name,
  ...rest: [] extends ArgumentsOf<State, Name>
    ? [args?: ArgumentsOf<State, Name>, options?: WatchOptions]
    : [args: ArgumentsOf<State, Name>, options?: WatchOptions]
) => QueryWatch<LocalQueries<State>[Name] extends (...args: never) => infer Answer ? Answer : never>;

/** The arguments of a query. */
export type ArgumentsOf<
  State extends AnyState,
  Name extends keyof LocalQueries<State>,
> = LocalQueries<State>[Name] extends (...args: infer Args) => unknown ? Readonly<PlainArguments<Args>> : never;

/** Options of {@link Watches}. */
export interface WatchesOptions {
  readonly definition: AnyState;
  readonly clock: Clock;
  readonly random: () => number;
  readonly callTimeoutMs: number;
  readonly maxWatches: number;
  readonly reporter: Reporter;
  /** Sends a request to a member, without retries. */
  readonly ask: (request: WatchRequest | typeof READ, options: RequestOptions, call: RetriedCall) => Promise<unknown>;
  /** The member to which requests currently go. */
  readonly currentMember: () => string;
  /** Returns a signal that aborts when the route changes, which ends a backoff early. See `LeaderRoute`. */
  readonly routeChanged: () => AbortSignal;
  /** Retries a request until it is answered, or the call times out. */
  readonly withRetries: <Value>(name: string, ask: () => Promise<Value>, signal: AbortSignal) => Promise<Value>;
}

/** Errors that last until an operator deploys another release. A running watch treats them as an outage. */
const RELEASE_FAILURES = ['migration-failed', 'version-differs'];

const BACKOFF = { backoffMs: 20, maxBackoffMs: 1000 };

/** The watches of a client or a member. */
export class Watches {
  readonly #options: WatchesOptions;
  readonly #report: Report;
  readonly #openWatches = new Set<Watch>();
  /** The member that holds the open requests. `changed` aborts when they must move to another member. */
  #target: { readonly member: string; readonly changed: AbortController } | null = null;
  #stopProbing: Cancel = () => {};
  #isProbing = false;
  readonly #rounds = new SentRounds();
  /** The answer to the last probe; `undefined` if there was none. */
  #lastProbeAnswer: unknown;
  /** When a probe last succeeded. */
  #healthyAt = -Infinity;
  #reportedAt = -Infinity;
  readonly #lifetime = new Lifetime('the client of the state');

  constructor(options: WatchesOptions) {
    this.#options = options;
    this.#report = options.reporter.failures('a watch gets no answer');
  }

  /** See {@link WatchQuery}. */
  open(name: string, args: readonly unknown[] = [], options: WatchOptions = {}): QueryWatch<unknown> {
    const { definition } = this.#options;
    checkCallOptions('watch', options, 'signal', this.#options.reporter);
    const signal = checkSignal(options.signal);
    const queries = Object.keys(definition.queries as object);
    if (!queries.includes(name))
      throw new InvalidOptionError('query', name, `the name of a query: ${queries.join(', ')}`);
    if (!Array.isArray(args)) throw new InvalidOptionError('args', args, 'an array of the arguments');
    return this.follow(name, args, signal);
  }

  /** As {@link open}, without checking the arguments. */
  follow(name: string, args: readonly unknown[], signal: AbortSignal | undefined): QueryWatch<unknown> {
    const { maxWatches, clock } = this.#options;
    const call = checkWatchedCall(encodeCall({ name, args }));
    this.#lifetime.requireOpen();
    if (this.#openWatches.size >= maxWatches) throw tooManyWatches('this process', maxWatches);
    if (this.#openWatches.size === 0) this.#stopProbing = every(clock, PROBE_MS, () => this.#probe());
    const watch: Watch = new Watch(
      (digest, closed) => holdProcessUntil(clock, this.#answer(name, { $watch: call, digest }, closed)),
      () => void (this.#openWatches.delete(watch) && this.#openWatches.size === 0 && this.#stopProbing()),
      signal,
    );
    this.#openWatches.add(watch);
    return watch;
  }

  async #answer(name: string, request: WatchRequest, closed: AbortSignal): Promise<WatchAnswer> {
    const answered = new AbortController();
    const answer = await withAttempts((attempts) => {
      attempts.isLongPoll = true;
      return withAnySignal([closed, answered.signal], (signal) => this.#retry(name, request, signal, attempts));
    });
    answered.abort(null); // after a late answer, this cancels the newer request
    const { digest, result } = Object(answer) as Partial<WatchAnswer>;
    if (typeof digest === 'string') return { digest, result };
    throw new QuorateError('malformed', 'the member does not support watches; upgrade quorate on the members first');
  }

  #retry(name: string, request: WatchRequest, signal: AbortSignal, call: RetriedCall): Promise<unknown> {
    const { clock, random, withRetries, callTimeoutMs, routeChanged } = this.#options;
    let missingCount = 0;
    const ask = (): Promise<unknown> =>
      this.#ask(request, signal, call).catch(async (error: unknown) => {
        // If the member repeatedly reports that it no longer has the request, its answer is probably large and still in
        // transit, while the small probe replies arrive first. Back off, since each resend adds another large answer.
        missingCount = error instanceof RoundMissingError ? missingCount + 1 : 0;
        if (missingCount > 1)
          await sleepInBackground(clock, Math.min(PROBE_MS * 3 ** (missingCount - 1), WAIT_MS), signal);
        throw error;
      });
    if (request.digest === null) return withRetries(name, ask, signal);
    let [failingSince, failedAt] = [-Infinity, -Infinity];
    return retryTemporary({ ...BACKOFF, clock, random, signal, retrySignal: routeChanged }, ask, (error) => {
      if (!isQuorateError(error) || !(isWorthRepeating(error) || RELEASE_FAILURES.includes(error.code))) return false;
      const now = clock.now();
      // During an outage, failures are only seconds apart, because a failed probe aborts the request. A longer gap is
      // not part of the outage (the process may have been suspended), so restart the measurement.
      if (now - failedAt >= WATCH_TIMEOUT_MS) failingSince = now;
      failedAt = now;
      // A successful probe also ends the outage, except for `RELEASE_FAILURES`, during which probes keep succeeding.
      if (failingSince <= this.#healthyAt && !RELEASE_FAILURES.includes(error.code)) failingSince = now;
      if (now - Math.max(failingSince, this.#reportedAt) < callTimeoutMs) return true;
      this.#reportedAt = now;
      this.#report(error);
      return true;
    });
  }

  #ask(request: WatchRequest, closed: AbortSignal, call: RetriedCall): Promise<unknown> {
    const { ask, currentMember } = this.#options;
    if (this.#target?.member !== currentMember()) this.#dropTarget();
    const { changed: targetChanged } = (this.#target ??= { member: currentMember(), changed: new AbortController() });
    return this.#rounds.track((round, lost) =>
      withAnySignal([closed, targetChanged.signal, lost], (signal) =>
        ask({ ...request, round }, { signal, timeoutMs: WATCH_TIMEOUT_MS }, call),
      ),
    );
  }

  /**
   * Health-checks the member that holds the watch requests, and resends them if it does not answer. A frozen or
   * partitioned member keeps its connections open, so the watches would otherwise hang.
   */
  async #probe(): Promise<void> {
    const { ask, currentMember } = this.#options;
    const target = this.#target;
    if (target === null || this.#isProbing) return;
    this.#isProbing = true;
    this.#rounds.next(this.#lastProbeAnswer);
    this.#lastProbeAnswer =
      target.member === currentMember()
        ? await withAttempts((call) => ask(READ, { timeoutMs: PROBE_MS }, call)).catch(() => undefined)
        : undefined;
    const isHealthy = this.#lastProbeAnswer !== undefined;
    this.#isProbing = false;
    if (isHealthy) this.#healthyAt = this.#options.clock.now();
    if (!isHealthy && target === this.#target) this.#dropTarget();
  }

  #dropTarget(): void {
    const target = this.#target;
    this.#target = null;
    // If the route has already switched members, it may have redirected these requests to a healthy member. Abort them
    // with `ResendError`, which does not make the route fail over again.
    const Reason = target?.member === this.#options.currentMember() ? QuorateError : ResendError;
    target?.changed.abort(
      new Reason('unavailable', `${target.member} cannot confirm that it is in contact with the cluster`),
    );
  }

  /** Ends all watches. */
  close(): void {
    void this.#lifetime.close();
    for (const watch of this.#openWatches) void watch.return();
  }
}

/** One watch. It sends requests only while its consumer awaits `next`. */
class Watch implements QueryWatch<unknown> {
  readonly #ask: (digest: string | null, closed: AbortSignal) => Promise<WatchAnswer>;
  readonly #onEnded: () => void;
  readonly #lifetime = new Lifetime('the watch');
  readonly #unwatch: Cancel | undefined;
  #digest: string | null = null;
  /** The error that the next read throws. */
  #failure: { readonly reason: unknown } | null = null;
  #lastRead: Promise<unknown> = Promise.resolve();

  constructor(
    ask: (digest: string | null, closed: AbortSignal) => Promise<WatchAnswer>,
    onEnded: () => void,
    signal: AbortSignal | undefined,
  ) {
    this.#ask = ask;
    this.#onEnded = onEnded;
    this.#unwatch = signal && onAbort(signal, () => this.#end({ reason: signal.reason }));
  }

  next(): Promise<IteratorResult<unknown, undefined>> {
    const read = (): Promise<IteratorResult<unknown, undefined>> => this.#read();
    return (this.#lastRead = this.#lastRead.then(read, read));
  }

  async #read(): Promise<IteratorResult<unknown, undefined>> {
    const { signal } = this.#lifetime;
    try {
      while (!signal.aborted) {
        const { digest, result } = await this.#ask(this.#digest, signal);
        if (digest === this.#digest || signal.aborted) continue;
        this.#digest = digest;
        return { done: false, value: unwrapResult(result) };
      }
    } catch (reason) {
      this.#end({ reason });
    }
    const failure = this.#failure;
    this.#failure = null;
    if (failure !== null) throw failure.reason;
    return { done: true, value: undefined };
  }

  async return(): Promise<IteratorResult<unknown, undefined>> {
    this.#end(null);
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end(null);
  }

  #end(failure: { readonly reason: unknown } | null): void {
    if (this.#lifetime.isClosed) return;
    this.#failure = failure;
    this.#unwatch?.();
    void this.#lifetime.close();
    this.#onEnded();
  }
}
