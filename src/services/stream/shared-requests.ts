import { unlessAborted } from '../../base/waiting/index.js';

/** One request, and those who wait for it. */
interface Flight {
  readonly answer: Promise<unknown>;
  readonly left: AbortController;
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

  /** @param request - its signal aborts when all callers have left @throws what it throws; the reason of the signal */
  async ask<Answer>(
    question: string,
    signal: AbortSignal,
    request: (signal: AbortSignal) => Promise<Answer>,
  ): Promise<Answer> {
    signal.throwIfAborted();
    const newest = this.#flights.get(question);
    const flight = newest?.isSent === false ? newest : flightAfter(newest, request);
    this.#flights.set(question, flight);
    flight.callers++;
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

function flightAfter(before: Flight | undefined, request: (signal: AbortSignal) => Promise<unknown>): Flight {
  const left = new AbortController();
  const send = (): Promise<unknown> => {
    flight.isSent = true;
    left.signal.throwIfAborted();
    return unlessAborted(request(left.signal), left.signal);
  };
  const flight: Flight = { answer: Promise.resolve(before?.answer).then(send, send), left, callers: 0, isSent: false };
  return flight;
}
