import type { Clock } from '../core/index.js';
import type { Turn } from './server.js';
import { TimeLimit } from './time-limit.js';

/** How long a server counts as busy while nobody reads its answer. The body stays there to be read. */
const UNREAD_MS = 10_000;

/** On a response: the turn of its server, which ends when the body was read. */
const TURN = Symbol('turn');

/** On a response: another one that has the body in its place, once somebody has asked for the stream. */
const SUBSTITUTE = Symbol('substitute');

interface Answered extends Response {
  [TURN]: Turn;
  [SUBSTITUTE]?: Response;
}

/** What reads all of a body. */
const READERS = ['arrayBuffer', 'blob', 'bytes', 'formData', 'json', 'text'] as const;

/**
 * Notices when the bodies of responses were read. A response stays the object that `fetch` has made, with another prototype, which
 * listens: to put a second `Response` around it would cost a third of a request.
 */
export class AnswerWatch {
  readonly #unread: TimeLimit<Turn>;
  /** Those of the last response, and so of the next one. */
  #original: object | null = null;
  #listening: object | null = null;

  constructor(clock: Clock) {
    this.#unread = new TimeLimit(clock, UNREAD_MS, (turn) => turn.done());
  }

  /** Ends the turn when the body was read or cancelled, or nobody has read any of it for a while. */
  watch(response: Response, turn: Turn): Response {
    const failed = response.status >= 500;
    if (failed || response.body === null) {
      turn.done({ failed }); // many never read the body of an error
      return response;
    }
    const original = Object.getPrototypeOf(response) as Response;
    if (original !== this.#original) this.#listening = listening(original, this.#unread);
    this.#original = original;
    this.#unread.begin(turn, UNREAD_MS, turn.server.answeredAt);
    return watched(response, turn, this.#listening);
  }

  /** Waits for bodies no longer that nobody reads. */
  close(): void {
    this.#unread.expireAll();
  }
}

function watched(response: Response, turn: Turn, prototype: object | null): Response {
  (response as Answered)[TURN] = turn; // first: after a change of prototype V8 would make a new hidden class for each response
  return Object.setPrototypeOf(response, prototype) as Response;
}

/** A prototype for responses that does what theirs does, and ends turns. */
function listening(original: Response, unread: TimeLimit<Turn>): object {
  const prototype = {
    get body(): ReadableStream | null {
      const response = this as unknown as Answered;
      const turn = response[TURN];
      response[SUBSTITUTE] ??= substituteFor(response, original, {
        read: () => unread.begin(turn),
        end(failed) {
          unread.end(turn);
          if (failed) turn.brokeOff();
          else turn.done();
        },
      });
      return response[SUBSTITUTE].body;
    },
    get bodyUsed(): boolean {
      const substitute = (this as unknown as Answered)[SUBSTITUTE];
      return substitute === undefined ? Boolean(Reflect.get(original, 'bodyUsed', this)) : substitute.bodyUsed;
    },
    clone(this: Answered): Response {
      const substitute = this[SUBSTITUTE];
      if (substitute !== undefined) return substitute.clone();
      return watched(original.clone.call(this), this[TURN], prototype); // all has come when either was read
    },
  };
  for (const name of READERS) {
    const read = Reflect.get(original, name) as ((this: Response) => Promise<unknown>) | undefined;
    if (read === undefined) continue; // older platforms have no bytes()
    const listen = function (this: Answered): Promise<unknown> {
      const turn = this[TURN];
      const value = read.call(this[SUBSTITUTE] ?? this);
      unread.end(turn);
      value.then(
        () => turn.done(),
        (error: unknown) => (error instanceof SyntaxError ? turn.done() : turn.brokeOff()), // which says that it is not JSON
      );
      return value;
    };
    Object.defineProperty(prototype, name, { value: listen });
  }
  return Object.setPrototypeOf(prototype, original) as object;
}

/** Whoever reads a stream. */
interface Listener {
  /** Some of it was read. */
  read(): void;
  /** There is no more, or it broke off. */
  end(failed: boolean): void;
}

/** A response with the same body, whose stream is heard of. */
function substituteFor(response: Response, original: Response, listener: Listener): Response {
  const reader = (Reflect.get(original, 'body', response) as ReadableStream<Uint8Array<ArrayBuffer>>).getReader();
  const stream = new ReadableStream({
    type: 'bytes',
    start(controller) {
      reader.closed.catch((error: unknown) => {
        listener.end(true);
        controller.error(error);
      });
    },
    async pull(controller) {
      let next = await reader.read();
      while (next.value?.byteLength === 0) next = await reader.read(); // a stream of bytes takes no empty pieces
      if (!next.done) {
        listener.read();
        return controller.enqueue(next.value);
      }
      listener.end(false);
      controller.close();
      controller.byobRequest?.respond(0); // or who reads into a buffer would wait for ever
    },
    async cancel(reason) {
      listener.end(false);
      await reader.cancel(reason);
    },
  });
  const SameClass = original.constructor as typeof Response;
  return new SameClass(stream, { headers: response.headers });
}
