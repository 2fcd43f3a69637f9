import type { IncomingMessage } from 'node:http';
import type { RequestResult } from '../../../balancer/balancer.ts';
import type { PickView } from '../../../balancer/balancer.ts';
import { ABORTED, ANSWERED, FAILED, serverFailureOf } from '../../../balancer/layers/attempts.ts';
import { QueueTime } from '../../../balancer/layers/queue-time.ts';
import type { CookiePick } from '../../../balancer/layers/sessions/cookie-sessions.ts';
import { TimeoutError } from '../../../core/errors.ts';
import { isResourceExhausted } from '../../../core/reason.ts';
import { HttpAttempts, isRepeatable, type RetryableRequest } from '../attempts.ts';
import { ERROR_FIELD, isFailure } from '../failed-calls.ts';
import { isRefusal, REFUSAL } from '../response-times.ts';
import type { ServerLease } from '../server.ts';
import { failureOf, type ProxyFailure } from './error-page.ts';
import { byName, filterFields, type ParsedHeaderChanges, type HeaderFields } from './fields.ts';
import type { OpenListItem } from './open-list.ts';
import type { ProxyHost } from './proxy-host.ts';
import { requestHead, type BodyFraming } from './request.ts';
import { withSetCookies, type ResponseHead } from './response-head.ts';
import { UpstreamCall, type CallListener } from './upstream-call.ts';

/**
 * One client request on its way through the reverse proxy. This class picks the server, and handles timeouts, retries
 * and cleanup. The subclass `Exchange` reads from and writes to the client.
 */
export abstract class ProxiedRequest implements RetryableRequest, CallListener, OpenListItem {
  readonly request: IncomingMessage;
  /** When the current timeout (for the response headers, or the next body chunk) expires, by the pool's clock. */
  deadline = Infinity;
  /** The position of this request in the `OpenList` of in-flight requests. */
  index = 0;
  /** The settings and state that all requests of the proxy share. */
  protected readonly host: ProxyHost;
  protected body: BodyFraming;
  /** The hop-by-hop headers that the proxy adds for its connection to the server. */
  protected hopFields: HeaderFields = [];
  /** Whether part of the body has been consumed, which rules out a retry. */
  protected hasConsumedBody = false;
  protected isEnded = false;
  /** Whether the client has left, and the request only keeps its place on the server; see `ignoreClientAbort`. */
  protected isOrphaned = false;
  /** The result to report to the balancer once the response is complete. */
  protected result = ANSWERED;
  protected lease: ServerLease | undefined;
  /** The current attempt's request to the upstream server. */
  protected call: UpstreamCall | undefined;
  /** The cookie session, if the proxy is sticky by cookie. */
  #session: CookiePick | undefined;
  #headerChanges: ParsedHeaderChanges | undefined;
  /** Removes the request from the pool's queue. Set only if the pool has a queue. */
  #queueAbort: AbortController | undefined;
  #queueTime: QueueTime | undefined;
  #attempts: HttpAttempts | undefined;
  /** The deadline for the response to start, across all attempts. */
  #responseDeadline = 0;
  /** A description of the current wait, for the timeout error. */
  #waitingFor = '';
  #waitTimeoutMs = 0;
  /** Whether the current timeout is all the time that the request has left, rather than a per-attempt timeout. */
  #isRemainingTime = false;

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
    return !this.hasConsumedBody && this.call?.isTooLarge !== true;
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
  protected abstract abortClient(error: unknown): void;

  abstract onReady(call: UpstreamCall): void;
  abstract onAnswer(head: ResponseHead, response: IncomingMessage): void;
  abstract onEnd(lastChunk: Buffer | null, trailers: HeaderFields): void;

  /** Picks a server, and sends the request there. */
  begin(): void {
    const { pool, sessions, requestHeaders } = this.host;
    let lease: ServerLease;
    try {
      if (!this.isEnded) this.prepare();
      if (this.isEnded) return;
      this.#headerChanges = requestHeaders?.(this.request);
      this.#responseDeadline = pool.clock.now() + pool.timeoutMs;
      pool.budget.deposit();
      const picker = sessions && {
        pick: (_: unknown, view?: PickView) => (this.#session = sessions.pickInView(this, view)),
      };
      if (pool.queue !== undefined) {
        this.#queueAbort = new AbortController();
        return this.#sendLater(pool.acquire(this, pool.timeoutMs, this.#queueAbort.signal, picker));
      }
      lease = pool.pick(this, picker);
    } catch (error) {
      return this.fail(ABORTED, error);
    }
    this.send(lease);
  }

  /** Sends the request once the queue grants a server. The queue enforces its own timeout. */
  #sendLater(waiting: Promise<ServerLease | undefined>): void {
    this.deadline = Infinity;
    if (this.body) this.request.pause();
    this.#queueTime ??= new QueueTime(this.host.pool.clock);
    this.#queueTime.measure(waiting).then(
      (lease) => (this.isEnded ? lease?.done(ABORTED) : this.#sendOrFail(lease)),
      (error: unknown) => this.isEnded || this.fail(ABORTED, error),
    );
  }

  #sendOrFail(lease: ServerLease | undefined): void {
    if (lease === undefined) this.fail(FAILED, this.attempts.error());
    else this.send(lease);
  }

  /** Sends the request to the leased server. */
  protected send(lease: ServerLease): void {
    const { agents, preserveHost, forwarded, pool } = this.host;
    this.lease = lease;
    lease.abort = (error) => (this.isAnswered ? this.drop(error) : this.call?.fail(error));
    try {
      const head = requestHead(this.request, this.body, {
        client: this.host.clientOf(this.request),
        host: lease.server.host,
        preserveHost,
        forwarded,
        cookie: this.#session?.forward,
        changes: this.#headerChanges,
        hopFields: this.hopFields,
        warner: this.host.warner,
      });
      this.call = new UpstreamCall(agents.of(lease.server), head, this);
    } catch (error) {
      return this.fail(ABORTED, error);
    }
    const remainingMs = this.#attempts?.remainingMs ?? pool.initialTimeLeft(this.#responseDeadline);
    const attemptMs = pool.attemptMs(this, remainingMs);
    this.#startTimeout('the server', attemptMs, attemptMs === remainingMs);
    this.call.begin(Boolean(this.body) || !isRepeatable(this));
  }

  protected get attempts(): HttpAttempts {
    return (this.#attempts ??= new HttpAttempts(
      this.host.pool,
      this,
      this.#responseDeadline,
      this.lease!,
      this.host.retryBalancer,
    ));
  }

  onProgress(): void {
    this.#startTimeout('the rest of the answer', this.host.silenceTimeoutMs);
  }

  onFailure(error: Error): void {
    const [call, lease] = [this.call!, this.lease!];
    if (this.isOrphaned) return this.abandon(FAILED);
    if (this.isAnswered) return this.fail(serverFailureOf(error), error);
    if (call.wasStale && this.canRepeat) return this.send(lease);
    lease.done(isResourceExhausted(error) || call.isTooLarge ? ABORTED : serverFailureOf(error));
    const next = this.attempts.afterError(lease, error, !call.isSent, this.#queueAbort?.signal);
    if (next instanceof Promise) this.#sendLater(next);
    else this.#sendOrFail(next);
  }

  /** Classifies a response, and retries on another server if appropriate. Returns whether it retried. */
  protected retryIfNeeded(head: ResponseHead): boolean {
    this.result = isRefusal(head.status) ? REFUSAL : ANSWERED;
    if (head.status < 400) return false;
    const lease = this.lease!;
    const { status, fields } = head;
    const index = fields.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === ERROR_FIELD);
    const errorField = index === -1 ? undefined : fields[index + 1];
    const result = isFailure(status, errorField) ? FAILED : REFUSAL;
    const next = this.attempts.afterAnswer(lease, status, errorField);
    if (next === undefined) {
      this.result = result;
      if (errorField !== undefined) head.fields = fields.with(index + 1, this.attempts.errorField(errorField));
      return false;
    }
    this.call!.abandon();
    lease.done(result);
    this.send(next);
    return true;
  }

  /**
   * Applies `responseHeaders` to a response, sets or learns its session, and returns the option's changes.
   *
   * @throws if the option fails or is invalid
   */
  protected changeFields(head: ResponseHead, response: IncomingMessage): ParsedHeaderChanges | undefined {
    const changes = this.host.responseHeaders?.(response, this.request);
    if (changes !== undefined)
      head.fields = [...filterFields(head.fields, (name) => !changes.removed.has(name)), ...changes.added];
    const session = this.#session;
    if (session !== undefined)
      head.fields = withSetCookies(head.fields, (cookies) => session.respond(cookies, this.#sessionServer(session)));
    this.host.pool.learnSession?.(this, this.lease!.server.url, (name) => byName(head.fields).get(name) ?? []);
    return changes;
  }

  /** The server for the session cookie: the server that responded, unless it only took a retry for one that is up. */
  #sessionServer({ node: first }: CookiePick): string {
    const { url } = this.lease!.server;
    return url !== first && this.attempts.seemsUp(first) && this.host.sessions!.nodeOf(this) === first ? first : url;
  }

  /** Restarts the timeout for the response headers. */
  protected awaitAnswer(ms: number): void {
    this.#startTimeout('the server', ms);
  }

  #startTimeout(waitingFor: string, ms: number, isRemainingTime = false): void {
    this.#isRemainingTime = isRemainingTime;
    this.#waitingFor = waitingFor;
    this.#waitTimeoutMs = ms;
    this.deadline = this.host.pool.clock.now() + ms;
    this.host.deadlines.add(this, this.deadline);
  }

  /** Handles a timeout. */
  expire(): void {
    const limitMs = Math.round(this.#waitTimeoutMs);
    this.deadline = Infinity;
    if (this.isClientSlow && this.isAnswered)
      return this.drop(new TimeoutError('the proxy, waiting for a slow client,', limitMs));
    // Do not blame the server if the client is slow, or if the request spent most of its time in the queue.
    if (this.isClientSlow || (this.#isRemainingTime && this.#queueTime?.exceedsServerTime)) this.lease!.done(ABORTED);
    this.call!.fail(new TimeoutError(this.#waitingFor, limitMs, { outcome: this.call!.isSent ? 'unknown' : 'failed' }));
  }

  /** Ends the request without a complete response, and reports the error. */
  fail(result: RequestResult, error: unknown, failure = failureOf(error)): void {
    this.abandon(result);
    if (!this.isAnswered) return this.refuse(failure);
    this.abortClient(error);
    this.host.report(error, this.request);
  }

  /** Closes the connection for a routine reason, which goes to `onError` but not to the log. */
  drop(error: unknown): void {
    this.abandon(ABORTED);
    this.abortClient(error);
    this.host.reportRoutine(error, this.request);
  }

  /** Ends the request and aborts the call to the server. Idempotent. */
  protected abandon(result: RequestResult): void {
    this.call?.abandon();
    this.end(result);
  }

  /** Releases the server. Idempotent. */
  protected end(result: RequestResult): void {
    this.isEnded = true;
    this.#queueAbort?.abort();
    this.call = undefined;
    this.deadline = Infinity;
    this.lease?.done(result);
  }
}
