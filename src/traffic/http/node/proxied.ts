import type { IncomingMessage } from 'node:http';
import { wasNotSent } from '../../../base/core/error-meaning.js';
import { TimeoutError } from '../../../base/core/errors.js';
import { isShortage } from '../../../base/core/reason.js';
import { ABORTED, FAILED } from '../../balancer/layers/attempts.js';
import type { CookiePick } from '../../balancer/layers/sessions/cookie-sessions.js';
import { Attempts, type Repeatable } from '../attempts.js';
import type { Turn } from '../server.js';
import type { Connection } from './connection.js';
import { requestHead, type RequestBody } from './request-head.js';
import type { ProxyHost } from './reverse-proxy.js';

/** A request that has come, with what both kinds share: its time limit, and its attempts. */
export abstract class Proxied implements Repeatable {
  readonly request: IncomingMessage;
  /** When it is given up, by the clock of the pool. */
  due = Infinity;
  protected readonly parts: ProxyHost;
  /** What becomes of the cookies, where these name the server. */
  protected session: CookiePick | undefined;
  protected turn: Turn | undefined;
  protected connection: Connection | undefined;
  #attempts: Attempts | undefined;
  /** When there is no time left for an answer to begin. */
  #until = 0;
  /** What is awaited, and for how long. */
  #what = '';
  #limitMs = 0;

  constructor(request: IncomingMessage, parts: ProxyHost) {
    this.request = request;
    this.parts = parts;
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

  abstract readonly canRepeat: boolean;

  /** Sends the request to the server of a turn. */
  protected abstract send(turn: Turn): void;

  /** Ends what takes too long. */
  protected abstract giveUp(error: Error): void;

  /** Picks a server, and sends the request there. The server is free again when that throws. */
  protected sendFirst(): void {
    const { pool, sessions } = this.parts;
    this.#until = pool.clock.now() + pool.timeoutMs;
    pool.budget.deposit();
    const turn = pool.pick(this, sessions && { pick: () => (this.session = sessions.pick(this)) });
    try {
      this.send(turn);
    } catch (error) {
      turn.done(ABORTED);
      throw error;
    }
  }

  /** The head of the request as it goes to the server of a turn. @throws MalformedError */
  protected headFor({ server }: Turn, body: RequestBody, upgrade?: string): string {
    const { clientOf, preserveHost, forwarded } = this.parts;
    const [client, cookie] = [clientOf(this.request), this.session?.forward];
    return requestHead(this.request, body, { client, host: server.host, preserveHost, forwarded, cookie, upgrade });
  }

  protected get attempts(): Attempts {
    return (this.#attempts ??= new Attempts(this.parts.pool, this, this.#until, this.turn!));
  }

  /**
   * An attempt has failed without an answer. Sends the request to another server if it may, and returns whether it did.
   */
  protected sendAgain(error: Error): boolean {
    const isOurs = isShortage(error);
    const notSent = isOurs || !this.connection!.isConnected || wasNotSent(error);
    this.turn!.done(isOurs ? ABORTED : FAILED);
    const next = this.attempts.afterError(this.turn!, error, notSent);
    if (next !== undefined) this.send(next);
    return next !== undefined;
  }

  /** From now on the answer has so long to begin. @defaultValue the time of this attempt */
  protected awaitAnswer(ms = this.parts.pool.attemptMs(this, this.#attempts?.leftMs)): void {
    this.#limit('the server', ms);
  }

  /** From now on the next part of the answer is awaited. */
  protected awaitRest(): void {
    this.#limit('the rest of the answer', this.parts.silenceTimeoutMs);
  }

  #limit(what: string, ms: number): void {
    this.#what = what;
    this.#limitMs = ms;
    this.due = this.parts.pool.clock.now() + ms;
    this.parts.deadlines.add(this, this.due);
  }

  /** Its time is up. */
  expire(): void {
    this.due = Infinity;
    this.giveUp(new TimeoutError(this.#what, Math.round(this.#limitMs)));
  }
}
