/**
 * Detects when the caller of `balancedFetch` has finished reading a response body. Until then, the request counts as in
 * flight on its server.
 */
import type { RequestResult } from '../../balancer/balancer.ts';
import { ABORTED, ANSWERED, resultOf } from '../../balancer/layers/attempts.ts';
import type { QueueTime } from '../../balancer/layers/queue-time.ts';
import { discardBody } from '../../core/calls/http-answers.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { isErrorOf } from '../../core/realms.ts';
import { Deadlines, linkAbort, holdRequest } from '../../core/waiting/index.ts';
import type { ServerLease } from './server.ts';

/** How long an unread response keeps its server counted as busy. The body remains readable afterwards. */
const UNREAD_MS = 10_000;

/** The response property that holds its attempt, which ends when the body has been read. */
const ATTEMPT = Symbol('attempt');

/**
 * The property that holds a second `Response`, created when the caller accesses `body`. Its stream wraps the original
 * stream, to detect when the body ends.
 */
const SUBSTITUTE = Symbol('substitute');

interface WatchedResponse extends Response {
  [ATTEMPT]: FetchAttempt;
  [SUBSTITUTE]?: Response;
}

/** The `Response` methods that consume the whole body. */
const READERS = ['arrayBuffer', 'blob', 'bytes', 'formData', 'json', 'text'] as const;

/** One call of the platform's `fetch`, from its start to the end of its body. */
export class FetchAttempt {
  readonly lease: ServerLease;
  readonly controller = new AbortController();
  /** Whether the caller has started reading the body. */
  isRead = false;
  /** The result for the balancer, if the response is a refusal. */
  refusal: RequestResult | undefined;
  /** Whether the server is known to have answered with a redirect. */
  isRedirected = false;
  /** Whether there was just one redirect, and it repeated the same request at another URL, as 307 does. */
  isSimpleRedirect = false;
  /** Whether the attempt's timeout is `attemptTimeoutMs`, rather than the time left until the request's deadline. */
  hasOwnTimeout = false;
  readonly #queueTime: QueueTime | undefined;
  readonly #signal: AbortSignal | undefined;
  #unlink: Cancel | undefined;

  /**
   * @param signal - the caller's signal. It is linked only while the attempt is active, since it may live much longer
   */
  constructor(lease: ServerLease, signal: AbortSignal | undefined, queueTime?: QueueTime) {
    this.lease = lease;
    this.#queueTime = queueTime;
    lease.abort = (error) => this.controller.abort(error);
    lease.onDone = holdRequest();
    this.#signal = signal;
    this.linkSignal();
  }

  /** Whether the whole request timed out or was aborted, after spending most of its time in the balancer's queue. */
  get isCutShortByQueue(): boolean {
    if (!this.#queueTime?.exceedsServerTime) return false;
    return this.#signal?.aborted === true || (this.controller.signal.aborted && !this.hasOwnTimeout);
  }

  linkSignal(): void {
    if (this.#signal !== undefined) this.#unlink ??= linkAbort(this.controller, [this.#signal]);
  }

  unlinkSignal(): void {
    this.#unlink?.();
    this.#unlink = undefined;
  }

  /** Ends the attempt, after the body has been fully read or has failed. */
  end(failure?: { readonly error: unknown }): void {
    this.unlinkSignal();
    this.lease.done(
      failure === undefined
        ? (this.refusal ?? ANSWERED)
        : this.isCutShortByQueue
          ? ABORTED
          : resultOf(failure.error, this.#signal, true),
    );
  }
}

/**
 * Detects when response bodies have been read. It keeps the object that `fetch` returned, and replaces its prototype:
 * see `docs/decisions/0017-watching-responses.md`.
 */
export class ResponseWatcher {
  readonly #clock: Clock;
  /** Responses that are not being read, each with the time at which its server stops counting as busy. */
  readonly #unreadResponses = new Map<FetchAttempt, number>();
  readonly #deadlines: Deadlines<FetchAttempt>;
  /**
   * The original prototype of the last response. `#wrappedPrototype` is reused as long as responses have this
   * prototype.
   */
  #originalPrototype: object | null = null;
  #wrappedPrototype: object | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#unreadResponses.size,
      isOpen: (attempt, deadline) => this.#unreadResponses.get(attempt) === deadline,
      expire: (attempt) => this.#expire(attempt),
    });
  }

  /** Releases the server when the body has been read or cancelled, or has gone unread for {@link UNREAD_MS}. */
  watch(response: Response, attempt: FetchAttempt): Response {
    if (response.body === null) {
      attempt.end();
      return response;
    }
    const original = Object.getPrototypeOf(response) as Response;
    if (original !== this.#originalPrototype) this.#wrappedPrototype = wrapPrototype(original, this);
    this.#originalPrototype = original;
    this.startUnreadTimer(attempt);
    return attachAttempt(response, attempt, this.#wrappedPrototype);
  }

  /** Starts or restarts the timer for an unread body. */
  startUnreadTimer(attempt: FetchAttempt): void {
    const deadline = this.#clock.now() + UNREAD_MS;
    this.#unreadResponses.set(attempt, deadline);
    this.#deadlines.add(attempt, deadline);
  }

  /** Stops the timer, because the body is being read or has ended. */
  stopUnreadTimer(attempt: FetchAttempt): void {
    this.#unreadResponses.delete(attempt);
    this.#deadlines.delete(attempt);
  }

  #expire(attempt: FetchAttempt): void {
    this.stopUnreadTimer(attempt);
    if (!attempt.isRead) attempt.unlinkSignal();
    attempt.lease.done();
  }

  /** Stops waiting for unread bodies. */
  close(): void {
    this.#deadlines.close();
    for (const attempt of this.#unreadResponses.keys()) this.#expire(attempt);
  }
}

function attachAttempt(response: Response, attempt: FetchAttempt, prototype: object | null): Response {
  // Set the property first. After a prototype change, V8 would create a new hidden class for each response.
  (response as WatchedResponse)[ATTEMPT] = attempt;
  return Object.setPrototypeOf(response, prototype) as Response;
}

/** Marks a response's body as being read, and returns its attempt. */
function beginReading(response: WatchedResponse): FetchAttempt {
  const attempt = response[ATTEMPT];
  attempt.isRead = true;
  attempt.linkSignal();
  return attempt;
}

/**
 * Creates a prototype that intercepts `body`, `text()` and the other readers, to detect when the body has been read.
 * That is much faster than a new `Response` around the body, and keeps `url` and `redirected` (decision 17).
 */
function wrapPrototype(original: Response, watcher: ResponseWatcher): object {
  const prototype = {
    get body(): ReadableStream | null {
      const response = this as unknown as WatchedResponse;
      // A method such as `text` has locked the stream, and releases the server itself.
      if (response[SUBSTITUTE] === undefined && response.bodyUsed) return Reflect.get(original, 'body', response);
      response[SUBSTITUTE] ??= substituteFor(response, original, watcher);
      return response[SUBSTITUTE].body;
    },
    get bodyUsed(): boolean {
      const substitute = (this as unknown as WatchedResponse)[SUBSTITUTE];
      return substitute === undefined ? Boolean(Reflect.get(original, 'bodyUsed', this)) : substitute.bodyUsed;
    },
    clone(this: WatchedResponse): Response {
      const substitute = this[SUBSTITUTE];
      if (substitute !== undefined) return cloneSubstitute(substitute, this);
      // The clone shares the attempt, because reading either copy downloads the whole body.
      return attachAttempt(original.clone.call(this), this[ATTEMPT], prototype);
    },
  };
  for (const name of READERS) {
    const read = Reflect.get(original, name) as ((this: Response) => Promise<unknown>) | undefined;
    if (read === undefined) continue; // a custom `fetch`, such as node-fetch, may lack `bytes`
    const wrappedRead = function (this: WatchedResponse): Promise<unknown> {
      const value = read.call(this[SUBSTITUTE] ?? this);
      const attempt = beginReading(this);
      watcher.stopUnreadTimer(attempt);
      value.then(
        () => attempt.end(),
        // A SyntaxError means that the body arrived but is not JSON, so it is not a server failure.
        (error: unknown) => attempt.end(isErrorOf(error, SyntaxError) ? undefined : { error }),
      );
      return value;
    };
    Object.defineProperty(prototype, name, { value: wrappedRead });
  }
  return Object.setPrototypeOf(prototype, original) as object;
}

/** A response with the same body, which ends the attempt when its stream ends. */
function substituteFor(response: WatchedResponse, original: Response, watcher: ResponseWatcher): Response {
  const attempt = beginReading(response);
  const end = (failure?: { readonly error: unknown }): void => {
    watcher.stopUnreadTimer(attempt);
    attempt.end(failure);
  };
  const reader = (Reflect.get(original, 'body', response) as ReadableStream<Uint8Array<ArrayBuffer>>).getReader();
  const stream = new ReadableStream({
    type: 'bytes',
    start(controller) {
      reader.closed.catch((error: unknown) => {
        end({ error });
        controller.error(error);
      });
    },
    async pull(controller) {
      watcher.stopUnreadTimer(attempt); // a reader is waiting, however long the server stays quiet
      let next = await reader.read();
      while (next.value?.byteLength === 0) next = await reader.read(); // a byte stream rejects empty chunks
      if (!next.done) {
        watcher.startUnreadTimer(attempt);
        // Copy the chunk: a byte stream detaches its buffer, which other chunks may share.
        return controller.enqueue(Uint8Array.prototype.slice.call(next.value));
      }
      end();
      controller.close();
      controller.byobRequest?.respond(0); // otherwise a BYOB reader would wait forever
    },
    async cancel(reason) {
      end();
      await reader.cancel(reason);
    },
  });
  const SameClass = original.constructor as typeof Response;
  const { status, headers } = response;
  const allowsBody = status >= 200 && status < 600 && ![204, 205, 304].includes(status);
  return new SameClass(stream, { headers, ...(allowsBody && { status }) });
}

/** Clones a substitute, with the fields of `response` that the constructor of `Response` cannot always set. */
function cloneSubstitute(substitute: Response, response: Response): Response {
  const copy = (Object.getPrototypeOf(substitute) as Response).clone.call(substitute);
  for (const key of ['ok', 'redirected', 'status', 'statusText', 'type', 'url'] as const)
    Object.defineProperty(copy, key, { value: response[key], configurable: true });
  const clone = (): Response => cloneSubstitute(copy, response);
  return Object.defineProperty(copy, 'clone', { value: clone, configurable: true, writable: true });
}

/** Cancels an unwanted response, to free its connection. */
export function discard(response: Response): void {
  discardBody(response.body);
}
