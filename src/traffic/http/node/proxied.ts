import type { IncomingMessage } from 'node:http';
import { TimeoutError } from '../../../base/core/errors.js';
import { isShortage } from '../../../base/core/reason.js';
import type { RequestResult } from '../../balancer/balancer.js';
import { ABORTED, ANSWERED, FAILED } from '../../balancer/layers/attempts.js';
import type { CookiePick } from '../../balancer/layers/sessions/cookie-sessions.js';
import { Attempts, isRepeatable, type Repeatable } from '../attempts.js';
import { ERROR_FIELD, isFailure } from '../failed-calls.js';
import type { Turn } from '../server.js';
import { withSetCookies, type AnswerHead } from './answer.js';
import { Call, type CallListener } from './call.js';
import { failureOf, type ProxyFailure } from './error-page.js';
import { filterFields, type Changes, type Fields } from './fields.js';
import type { Placed } from './open-list.js';
import type { ProxyHost } from './proxy-host.js';
import { requestHead, type RequestBody } from './request.js';

/** The base class of `Exchange` and `Upgrade`. Handles a proxied request's timeouts, retries and cleanup. */
export abstract class Proxied implements Repeatable, CallListener, Placed {
  readonly request: IncomingMessage;
  /** When the current wait times out, by the pool's clock. */
  due = Infinity;
  place = 0;
  protected readonly host: ProxyHost;
  protected body: RequestBody;
  /** The hop-by-hop headers that the proxy adds for its connection to the server. */
  protected ownFields: Fields = [];
  /** Whether part of the body has been consumed, which rules out a retry. */
  protected isBodyBegun = false;
  protected isOver = false;
  /** The result to report to the balancer once the response is complete. */
  protected result = ANSWERED;
  protected turn: Turn | undefined;
  protected call: Call | undefined;
  /** The cookie session, if the proxy is sticky by cookie. */
  #session: CookiePick | undefined;
  #changes: Changes | undefined;
  /** Removes the request from the pool's queue. Set only if the pool has a queue. */
  #leaveQueue: AbortController | undefined;
  #attempts: Attempts | undefined;
  /** The deadline for the response to start, across all attempts. */
  #until = 0;
  /** A description of the current wait, for the timeout error. `#limitMs` is its timeout. */
  #what = '';
  #limitMs = 0;

  constructor(request: IncomingMessage, host: ProxyHost) {
    this.request = request;
    this.host = host;
  }

  get url(): string {
    return this.request.url!;
  }

  get method(): string {
    return this.request.method!;
  }

  get headers(): IncomingMessage['headers'] {
    return this.request.headers;
  }

  get canRepeat(): boolean {
    return !this.isBodyBegun && this.call?.isTooLarge !== true;
  }

  /** Whether response headers have been sent to the client. */
  protected abstract readonly isAnswered: boolean;

  /** Whether progress is blocked by the client rather than the server. */
  protected abstract readonly isClientSlow: boolean;

  /** Validates and prepares the request before a server is picked. @throws if it cannot be forwarded */
  protected abstract prepare(): void;

  /** Sends the proxy's own error response. */
  protected abstract refuse(failure: ProxyFailure): void;

  /** Aborts a started response, so that the client cannot mistake it for a complete one. */
  protected abstract cut(error: unknown): void;

  abstract onReady(call: Call): void;
  abstract onAnswer(head: AnswerHead, answer: IncomingMessage): void;
  abstract onEnd(last: Buffer | null, trailers: Fields): void;

  /** Picks a server, and sends the request there. */
  begin(): void {
    const { pool, sessions, requestHeaders } = this.host;
    let turn: Turn;
    try {
      if (!this.isOver) this.prepare();
      if (this.isOver) return;
      this.#changes = requestHeaders?.(this.request);
      this.#until = pool.clock.now() + pool.timeoutMs;
      pool.budget.deposit();
      const picker = sessions && { pick: () => (this.#session = sessions.pick(this)) };
      if (pool.queue !== undefined) {
        this.#leaveQueue = new AbortController();
        return this.#sendLater(pool.acquire(this, pool.timeoutMs, this.#leaveQueue.signal, picker));
      }
      turn = pool.pick(this, picker);
    } catch (error) {
      return this.fail(ABORTED, error);
    }
    this.send(turn);
  }

  /** Sends the request once the queue grants a server. The queue enforces its own timeout. */
  #sendLater(waiting: Promise<Turn | undefined>): void {
    this.due = Infinity;
    if (this.body) this.request.pause();
    waiting.then(
      (turn) => (this.isOver ? turn?.done(ABORTED) : this.#sendOrFail(turn)),
      (error: unknown) => this.isOver || this.fail(ABORTED, error),
    );
  }

  #sendOrFail(turn: Turn | undefined): void {
    if (turn === undefined) this.fail(FAILED, this.attempts.error());
    else this.send(turn);
  }

  /** Sends the request to the leased server. */
  protected send(turn: Turn): void {
    const { agents, preserveHost, forwarded, pool } = this.host;
    this.turn = turn;
    turn.abort = (error) => (this.isAnswered ? this.drop(error) : this.call?.fail(error));
    try {
      const head = requestHead(this.request, this.body, {
        client: this.host.clientOf(this.request),
        host: turn.server.host,
        preserveHost,
        forwarded,
        cookie: this.#session?.forward,
        changes: this.#changes,
        own: this.ownFields,
      });
      this.call = new Call(agents.of(turn.server), head, this);
    } catch (error) {
      return this.fail(ABORTED, error);
    }
    this.awaitAnswer(pool.attemptMs(this, this.#attempts?.leftMs ?? pool.leftAtFirst(this.#until)));
    this.call.begin(Boolean(this.body) || !isRepeatable(this));
  }

  protected get attempts(): Attempts {
    return (this.#attempts ??= new Attempts(this.host.pool, this, this.#until, this.turn!, this.host.retryBalancer));
  }

  onProgress(): void {
    this.#limit('the rest of the answer', this.host.silenceTimeoutMs);
  }

  onFailure(error: Error): void {
    const [call, turn] = [this.call!, this.turn!];
    if (this.isAnswered) return this.fail(FAILED, error);
    if (call.wasStale && this.canRepeat) return this.send(turn);
    turn.done(isShortage(error) || call.isTooLarge ? ABORTED : FAILED);
    const next = this.attempts.afterError(turn, error, !call.isSent, this.#leaveQueue?.signal);
    if (next instanceof Promise) this.#sendLater(next);
    else this.#sendOrFail(next);
  }

  /** Classifies a response, and retries on another server if appropriate. Returns whether it retried. */
  protected asksAnother(head: AnswerHead): boolean {
    if (head.status < 400) return false;
    const turn = this.turn!;
    const { status, fields } = head;
    const at = fields.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === ERROR_FIELD);
    const errorField = at === -1 ? undefined : fields[at + 1];
    const result = isFailure(status, errorField) ? FAILED : ANSWERED;
    const next = this.attempts.afterAnswer(turn, status, errorField);
    if (next === undefined) {
      this.result = result;
      if (errorField !== undefined) head.fields = fields.with(at + 1, this.attempts.errorField(errorField));
      return false;
    }
    this.call!.abandon();
    turn.done(result);
    this.send(next);
    return true;
  }

  /**
   * Applies `responseHeaders` and the session cookie to a response, and returns the option's changes.
   *
   * @throws if the option fails or is invalid
   */
  protected changeFields(head: AnswerHead, answer: IncomingMessage): Changes | undefined {
    const changes = this.host.responseHeaders?.(answer, this.request);
    if (changes !== undefined)
      head.fields = [...filterFields(head.fields, (name) => !changes.removed.has(name)), ...changes.added];
    const session = this.#session;
    if (session !== undefined)
      head.fields = withSetCookies(head.fields, (cookies) => session.respond(cookies, this.turn!.server.url));
    return changes;
  }

  /** Restarts the timeout for the response headers. */
  protected awaitAnswer(ms: number): void {
    this.#limit('the server', ms);
  }

  #limit(what: string, ms: number): void {
    this.#what = what;
    this.#limitMs = ms;
    this.due = this.host.pool.clock.now() + ms;
    this.host.deadlines.add(this, this.due);
  }

  /** Handles a timeout. */
  expire(): void {
    const limitMs = Math.round(this.#limitMs);
    this.due = Infinity;
    if (this.isClientSlow && this.isAnswered)
      return this.drop(new TimeoutError('the proxy, waiting for a slow client,', limitMs));
    if (this.isClientSlow) this.turn!.done(ABORTED);
    this.call!.fail(new TimeoutError(this.#what, limitMs, { outcome: this.call!.isSent ? 'unknown' : 'failed' }));
  }

  /** Ends the request without a complete response, and reports the error. */
  fail(result: RequestResult, error: unknown, failure = failureOf(error)): void {
    this.abandon(result);
    if (!this.isAnswered) return this.refuse(failure);
    this.cut(error);
    this.host.report(error, this.request);
  }

  /** Closes the connection for a routine reason, which goes to `onError` but not to the log. */
  drop(error: unknown): void {
    this.abandon(ABORTED);
    this.cut(error);
    this.host.mention(error, this.request);
  }

  /** Ends the request and aborts the call to the server. Idempotent. */
  protected abandon(result: RequestResult): void {
    this.call?.abandon();
    this.end(result);
  }

  /** Releases the server. Idempotent. */
  protected end(result: RequestResult): void {
    this.isOver = true;
    this.#leaveQueue?.abort();
    this.call = undefined;
    this.due = Infinity;
    this.turn?.done(result);
  }
}
