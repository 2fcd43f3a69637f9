import type { Cancel, Clock } from '../../base/core/clock.js';
import { Deadlines, linkAbort } from '../../base/waiting/index.js';
import { ANSWERED, resultOf } from '../balancer/layers/attempts.js';
import type { Turn } from './server.js';

/** How long a server counts as busy while nobody reads its answer. The body stays there to be read. */
const UNREAD_MS = 10_000;

/** On a response: its attempt, which ends when the body was read. */
const ATTEMPT = Symbol('attempt');

/** On a response: another one that has the body in its place, once somebody has asked for the stream. */
const SUBSTITUTE = Symbol('substitute');

interface Answered extends Response {
  [ATTEMPT]: FetchAttempt;
  [SUBSTITUTE]?: Response;
}

/** What reads all of a body. */
const READERS = ['arrayBuffer', 'blob', 'bytes', 'formData', 'json', 'text'] as const;

/** One call of the platform's `fetch`, from its start to the end of its body. */
export class FetchAttempt {
  readonly turn: Turn;
  readonly controller = new AbortController();
  /** Whether somebody has begun to read the body. */
  isRead = false;
  /** Whether the server is known to have answered with a redirect. */
  isRedirected = false;
  /** Whether its only redirect asked for the same request at another URL, as 307 does. */
  isOnlyMoved = false;
  readonly #signal: AbortSignal | undefined;
  #unlink: Cancel | undefined;

  /** @param signal - of the caller; it is followed only while the attempt is in use, since it may live much longer */
  constructor(turn: Turn, signal: AbortSignal | undefined) {
    this.turn = turn;
    turn.abort = (error) => this.controller.abort(error);
    this.#signal = signal;
    this.follow();
  }

  follow(): void {
    if (this.#signal !== undefined) this.#unlink ??= linkAbort(this.controller, [this.#signal]);
  }

  unfollow(): void {
    this.#unlink?.();
    this.#unlink = undefined;
  }

  /** The body was read to its end, or it broke off with an error. */
  end(failure?: { readonly error: unknown }): void {
    this.unfollow();
    this.turn.done(failure === undefined ? ANSWERED : resultOf(failure.error, this.#signal, true));
  }
}

/**
 * Notices when the bodies of responses were read. A response stays the object that `fetch` has made, with another prototype, which
 * listens: see `docs/decisions/0017-watching-responses.md`.
 */
export class AnswerWatch {
  readonly #clock: Clock;
  /** Answers of which nobody is reading anything, each with the time at which its server stops counting as busy. */
  readonly #unread = new Map<FetchAttempt, number>();
  readonly #deadlines: Deadlines<FetchAttempt>;
  /** The prototype of the last response and its wrapper, cached for the next. */
  #original: object | null = null;
  #listening: object | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#unread.size,
      isOpen: (attempt, deadline) => this.#unread.get(attempt) === deadline,
      expire: (attempt) => this.#expire(attempt),
    });
  }

  /** Ends the turn when the body was read or cancelled, or nobody has read any of it for a while. */
  watch(response: Response, attempt: FetchAttempt): Response {
    if (response.body === null) {
      attempt.end();
      return response;
    }
    const original = Object.getPrototypeOf(response) as Response;
    if (original !== this.#original) this.#listening = listening(original, this);
    this.#original = original;
    this.awaitReader(attempt);
    return watched(response, attempt, this.#listening);
  }

  /** The time in which somebody should read begins, or begins again. */
  awaitReader(attempt: FetchAttempt): void {
    const deadline = this.#clock.now() + UNREAD_MS;
    this.#unread.set(attempt, deadline);
    this.#deadlines.add(attempt, deadline);
  }

  /** Somebody is reading the body, or it has ended. */
  forget(attempt: FetchAttempt): void {
    this.#unread.delete(attempt);
  }

  #expire(attempt: FetchAttempt): void {
    this.forget(attempt);
    if (!attempt.isRead) attempt.unfollow();
    attempt.turn.done();
  }

  /** Stops waiting for unread bodies. */
  close(): void {
    this.#deadlines.close();
    for (const attempt of this.#unread.keys()) this.#expire(attempt);
  }
}

function watched(response: Response, attempt: FetchAttempt, prototype: object | null): Response {
  // First: after a change of prototype V8 would make a new hidden class for each response.
  (response as Answered)[ATTEMPT] = attempt;
  return Object.setPrototypeOf(response, prototype) as Response;
}

/** The attempt of a response whose body somebody begins to read. */
function reading(response: Answered): FetchAttempt {
  const attempt = response[ATTEMPT];
  attempt.isRead = true;
  attempt.follow();
  return attempt;
}

/** Compatibility: callers get the very `Response` of `fetch`, so this prototype is what notices the end of its body. */
function listening(original: Response, answers: AnswerWatch): object {
  const prototype = {
    get body(): ReadableStream | null {
      const response = this as unknown as Answered;
      // A reader such as `text` has locked the stream, and ends the turn itself.
      if (response[SUBSTITUTE] === undefined && response.bodyUsed) return Reflect.get(original, 'body', response);
      response[SUBSTITUTE] ??= substituteFor(response, original, answers);
      return response[SUBSTITUTE].body;
    },
    get bodyUsed(): boolean {
      const substitute = (this as unknown as Answered)[SUBSTITUTE];
      return substitute === undefined ? Boolean(Reflect.get(original, 'bodyUsed', this)) : substitute.bodyUsed;
    },
    clone(this: Answered): Response {
      const substitute = this[SUBSTITUTE];
      if (substitute !== undefined) return substitute.clone();
      return watched(original.clone.call(this), this[ATTEMPT], prototype); // all has come when either was read
    },
  };
  for (const name of READERS) {
    const read = Reflect.get(original, name) as ((this: Response) => Promise<unknown>) | undefined;
    if (read === undefined) continue; // older platforms have no bytes()
    const listen = function (this: Answered): Promise<unknown> {
      const value = read.call(this[SUBSTITUTE] ?? this);
      const attempt = reading(this);
      answers.forget(attempt);
      value.then(
        () => attempt.end(),
        // A SyntaxError only says that the body is not JSON.
        (error: unknown) => attempt.end(error instanceof SyntaxError ? undefined : { error }),
      );
      return value;
    };
    Object.defineProperty(prototype, name, { value: listen });
  }
  return Object.setPrototypeOf(prototype, original) as object;
}

/** A response with the same body, which ends the attempt when its stream ends. */
function substituteFor(response: Answered, original: Response, answers: AnswerWatch): Response {
  const attempt = reading(response);
  const end = (failure?: { readonly error: unknown }): void => {
    answers.forget(attempt);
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
      answers.forget(attempt); // a reader is waiting, however long the server stays quiet
      let next = await reader.read();
      while (next.value?.byteLength === 0) next = await reader.read(); // a stream of bytes takes no empty pieces
      if (!next.done) {
        answers.awaitReader(attempt);
        return controller.enqueue(next.value);
      }
      end();
      controller.close();
      controller.byobRequest?.respond(0); // or who reads into a buffer would wait for ever
    },
    async cancel(reason) {
      end();
      await reader.cancel(reason);
    },
  });
  const SameClass = original.constructor as typeof Response;
  return new SameClass(stream, { headers: response.headers });
}

/** Frees the connection of an answer that nobody wants. */
export function discard(response: Response): void {
  response.body?.cancel().catch(() => {}); // it is gone anyway
}
