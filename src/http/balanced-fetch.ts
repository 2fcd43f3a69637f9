import { cookieKey, headerKey, type HttpRequest } from '../balancer/index.js';
import { checkOptions, InvalidOptionError, isShortage, TimeoutError } from '../core/index.js';
import type { HealthCheck } from '../health/index.js';
import { AnswerWatch } from './answered.js';
import { Attempts } from './attempts.js';
import { platformFetch, type Fetch } from './platform.js';
import { checkRequest, readRequest, type BalancedRequest } from './request.js';
import { parseOrigin, type HttpServer } from './server-list.js';
import type { ServersOptions } from './server-options.js';
import { ServerPool } from './server-pool.js';
import { isTooLate, type ServerStatus, type Turn } from './server.js';
import { checkSticky } from './sticky.js';
import { TimeLimit } from './time-limit.js';

/** By what requests stay with a server: those with the same value go to the same one. */
export type StickyBy =
  | {
      /** The name of a header field. */
      readonly header: string;
    }
  | {
      /** The name of a cookie in the `Cookie` field of requests. */
      readonly cookie: string;
    };

/** Options of {@link balancedFetch}. */
export interface BalancedFetchOptions extends ServersOptions {
  /** Keeps requests with the same header or cookie on the same server, as long as that is up. @defaultValue none stay */
  readonly sticky?: StickyBy;
  /**
   * What whole URLs begin with, such as `http://api`, for clients that make URLs and not paths. It stands for all servers.
   *
   * @defaultValue none: requests have paths
   */
  readonly origin?: string;
  /** What sends each attempt. @defaultValue `fetch` of the platform */
  readonly fetch?: Fetch;
}

/**
 * A signal that can end a request makes it a tenth dearer. So a server that has answered so shortly before is sent requests without:
 * when it hangs, those of that time are given up, and end by the limits of the platform's `fetch`; all later ones are aborted.
 */
const TRUSTED_MS = 1000;

/**
 * `fetch` for several servers that do the same: see {@link balancedFetch}, which makes it.
 */
export class BalancedFetch implements AsyncDisposable {
  readonly #pool: ServerPool;
  readonly #fetch: Fetch;
  readonly #read: Parameters<typeof readRequest>[2];
  readonly #answers: AnswerWatch;
  readonly #open: TimeLimit<Turn>;

  /** @throws InvalidOptionError */
  constructor(options: BalancedFetchOptions) {
    checkOptions('options', options, 'an object with servers');
    const { sticky, origin, fetch = platformFetch } = options;
    if (typeof fetch !== 'function') throw new InvalidOptionError('fetch', fetch, 'a function like fetch');
    this.#fetch = fetch;
    this.#read = {
      origin: origin === undefined ? undefined : parseOrigin('origin', origin),
      needsHeaders: sticky !== undefined || options.balancer !== undefined,
    };
    this.#pool = new ServerPool(options, {
      name: 'this balancedFetch',
      check: (path) => checkBy(fetch, path),
      stickyKey: sticky && stickyKey(sticky),
    });
    const { clock, timeoutMs } = this.#pool;
    this.#answers = new AnswerWatch(clock);
    this.#open = new TimeLimit(clock, timeoutMs, (turn) =>
      turn.giveUp(new TimeoutError(turn.server.url, Math.round(turn.limitMs))),
    );
  }

  /**
   * The same as `fetch`, with a path in place of a URL. May be given to others without its object.
   *
   * Rejects with {@link NoAnswerError} when no server has answered, with {@link NoServerError} when none can be asked, with the reason
   * of the signal when that aborts, and with what `fetch` says of a wrong call. An answer of any status resolves, as with `fetch`.
   */
  readonly fetch = async (input: string | URL | Request, init?: RequestInit): Promise<Response> => {
    const request = readRequest(input, init, this.#read);
    const { signal } = request;
    signal?.throwIfAborted();
    if (this.#pool.firstList !== undefined) await this.#pool.firstList;
    const until = this.#pool.clock.now() + this.#pool.timeoutMs;
    this.#pool.budget.deposit();
    let turn = this.#pool.pick(request);
    let attempts: Attempts | undefined;
    for (;;) {
      let next: Turn | undefined;
      try {
        const response = await this.#send(turn, request, attempts?.leftMs);
        if (response.status < 500) return this.#answers.watch(response, turn);
        attempts ??= new Attempts(this.#pool, request, until);
        next = attempts.afterAnswer(turn, response.status);
        if (next === undefined) return this.#answers.watch(response, turn);
        discard(response);
        turn.done({ failed: true });
      } catch (error) {
        this.#failed(turn, error, request, attempts === undefined);
        attempts ??= new Attempts(this.#pool, request, until);
        next = attempts.afterError(turn, error);
        if (next === undefined) throw attempts.error();
      }
      turn = next;
    }
  };

  /** Ends the turn of an attempt without an answer. @throws what ends the call as well: the caller gave up, or has asked wrongly */
  #failed(turn: Turn, error: unknown, request: BalancedRequest, isFirst: boolean): void {
    const { signal } = request;
    if (signal?.aborted) {
      const failed = isFirst && isTooLate(signal);
      turn.done({ failed, aborted: !failed });
      throw signal.reason;
    }
    try {
      checkRequest(turn.server.url + request.url, request);
    } catch (wrong) {
      turn.done({ aborted: true });
      throw wrong;
    }
    turn.done(isShortage(error) ? { aborted: true } : { failed: true });
  }

  /** One attempt. Rejects when there is no answer in time. */
  #send(turn: Turn, request: BalancedRequest, leftMs: number | undefined): Promise<Response> {
    const { clock } = this.#pool;
    const { server } = turn;
    const { original, signal } = request;
    const url = server.url + request.url;
    turn.signal = signal;
    let { init } = request;
    let controller: AbortController | undefined;
    const now = clock.now();
    if (now - server.answeredAt >= TRUSTED_MS) {
      controller = new AbortController();
      init = { ...init, signal: signal ? AbortSignal.any([controller.signal, signal]) : controller.signal };
    }
    return new Promise((resolve, reject) => {
      turn.giveUp = (error) => {
        reject(error);
        controller?.abort(error);
      };
      this.#open.begin(turn, this.#pool.attemptMs(request, leftMs), now);
      this.#fetch(original === undefined ? url : new Request(url, original), init).then(
        (response) => {
          if (!this.#open.end(turn)) return discard(response); // it was given up
          turn.answered(clock.now());
          resolve(response);
        },
        (error: unknown) => {
          this.#open.end(turn);
          reject(error);
        },
      );
    });
  }

  /** What is known of each server, in the order of the list. */
  status(): ServerStatus[] {
    return this.#pool.status();
  }

  /**
   * Replaces the list of servers. Servers in both lists keep their state; requests to the others go on to their end. If the option
   * `servers` was a source, its next list replaces this one.
   *
   * @throws InvalidOptionError when an entry is wrong: then nothing changes
   */
  setServers(servers: Iterable<HttpServer>): void {
    this.#pool.setServers(servers);
  }

  /**
   * Gives a server no further requests, nor those of its sessions. Resolves when it has none in flight: then it can be stopped. A
   * weight of 0 in the list does the same but for sessions, which stay.
   *
   * @throws InvalidOptionError when there is no such server
   */
  async drain(server: string): Promise<void> {
    await this.#pool.drain(server);
  }

  /** Gives a server that was drained requests again. @throws InvalidOptionError when there is no such server */
  resume(server: string): void {
    this.#pool.resume(server);
  }

  /**
   * Refuses further requests (`closed`), and ends health checks and the source of servers. Resolves when answers that are
   * being read have ended, or after `timeoutMs`. Twice is harmless.
   */
  async close(): Promise<void> {
    const closed = this.#pool.close();
    this.#answers.close();
    await closed;
  }

  /** Closes it: for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * `fetch` for several servers that do the same: chooses one for each request, leaves out those that fail, repeats on another one what is
 * safe to repeat, and keeps to time limits. The shortest program is in the guide of HTTP.
 *
 * Repeated are requests that reached no server, and those with the methods GET, HEAD, OPTIONS, TRACE, PUT and DELETE, also after the
 * answers 502, 503 and 504; never a body that is a stream. A server counts as busy until the body of its answer was read.
 *
 * Not for a single request to one server, which `fetch` does as well.
 *
 * @throws InvalidOptionError
 */
export function balancedFetch(options: BalancedFetchOptions): BalancedFetch {
  return new BalancedFetch(options);
}

function stickyKey(sticky: StickyBy): (request: HttpRequest) => string | undefined {
  const { header, cookie } = checkSticky(sticky);
  return header === undefined ? cookieKey(cookie!) : headerKey(header);
}

/** A server is well when it answers with a status from 200 to 299. */
function checkBy(fetch: Fetch, path: string): HealthCheck {
  return async (server, { signal }) => {
    const response = await fetch(server + path, { signal, redirect: 'manual' });
    discard(response);
    if (!response.ok) throw new Error(`answered GET ${path} with ${response.status}`);
  };
}

/** Frees the connection of an answer that nobody wants. */
function discard(response: Response): void {
  response.body?.cancel().catch(() => {}); // it is gone anyway
}
