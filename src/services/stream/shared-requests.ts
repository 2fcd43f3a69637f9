import { unlessAborted } from '../../base/waiting/index.js';

/** Its signal aborts when all callers have left. It gets the partitions that they have named. */
type Request<Answer> = (signal: AbortSignal, partitions: readonly number[]) => Promise<Answer>;

/** One request, and those who wait for it. */
interface Flight {
  readonly answer: Promise<unknown>;
  readonly left: AbortController;
  readonly partitions: Set<number>;
  callers: number;
  isSent: boolean;
}

/**
 * Lets callers with the same question share a request. Nobody joins one that was sent, whose answer may be older than the call: those who
 * come meanwhile share the next one.
 */
export class SharedRequests {
  /** The newest for each question. */
  readonly #flights = new Map<string, Flight>();

  /** @throws what the request throws; the reason of the signal */
  async ask<Answer>(
    question: string,
    signal: AbortSignal,
    request: Request<Answer>,
    partitions: Iterable<number> = [],
  ): Promise<Answer> {
    signal.throwIfAborted();
    const newest = this.#flights.get(question);
    const flight = newest?.isSent === false ? newest : flightAfter(newest, request);
    this.#flights.set(question, flight);
    flight.callers++;
    for (const partition of partitions) flight.partitions.add(partition);
    try {
      return (await unlessAborted(flight.answer, signal)) as Answer;
    } finally {
      if (--flight.callers === 0) {
        if (this.#flights.get(question) === flight) this.#flights.delete(question);
        if (signal.aborted) flight.left.abort(signal.reason);
      }
    }
  }
}

function flightAfter(before: Flight | undefined, request: Request<unknown>): Flight {
  const left = new AbortController();
  const send = (): Promise<unknown> => {
    flight.isSent = true;
    left.signal.throwIfAborted();
    return unlessAborted(request(left.signal, [...flight.partitions]), left.signal);
  };
  const answer = Promise.resolve(before?.answer).then(send, send);
  const flight: Flight = { answer, left, partitions: new Set(), callers: 0, isSent: false };
  return flight;
}
