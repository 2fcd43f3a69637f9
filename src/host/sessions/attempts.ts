/**
 * Lets a late response settle a call that has already been retried. A client cannot tell a slow response from a lost
 * one, so it retries after a timeout, but keeps listening for the responses to its earlier attempts until the call
 * ends.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { LateRequest, RequestHooks } from '../requests/late-requests.ts';

/** The call to which a request belongs. */
export interface RetriedCall extends RequestHooks {
  /** Whether the call needs no more answers. */
  readonly isEnded: boolean;
  /**
   * Takes over an attempt that the sender has stopped waiting for, so that its late answer can still settle the call.
   */
  trackLate(request: LateRequest): void;
  /** Whether an earlier attempt is still open at this member. */
  waitsFor(member: NodeId): boolean;
}

/** The key of an internal option of `ask`. It is a symbol, so that it is not offered to users. */
export const CALL = /* @__PURE__ */ Symbol('call');

/** Marks a request as one attempt of a call. */
export interface AttemptOptions {
  readonly [CALL]?: RetriedCall;
}

/** Stops the retry loop of a call that has already settled. It never reaches a caller. */
export function callEndedError(): Error {
  return new Error('the call ended before this attempt was sent');
}

/** How many attempts a call keeps open. Bounds the memory of a call that has no timeout. */
const MAX_OPEN_ATTEMPTS = 8;

/** The earlier attempts of one call. */
export class Attempts implements RetriedCall {
  isEnded = false;
  onSent?: (resend: () => void) => void;
  /**
   * Whether the call is a long poll. If so, each abandoned attempt is cancelled at the server, which would otherwise
   * answer every attempt when the polled data changes.
   */
  isLongPoll = false;
  readonly #onAnswer: (answer: unknown) => void;
  readonly #openAttempts: LateRequest[] = [];

  constructor(onAnswer: (answer: unknown) => void) {
    this.#onAnswer = onAnswer;
  }

  /** Whether an earlier attempt may still be answered. */
  get isWaiting(): boolean {
    return this.#openAttempts.length > 0;
  }

  trackLate(request: LateRequest): void {
    if (this.isEnded) return request.release();
    if (this.isLongPoll) request.cancel();
    // Over the limit, drop an attempt from the middle, which is the least likely to be answered first. On a slow link
    // the oldest attempt is answered first, and after an outage the newest.
    if (this.#openAttempts.push(request) > MAX_OPEN_ATTEMPTS)
      this.#openAttempts.splice(MAX_OPEN_ATTEMPTS / 2, 1)[0]!.release();
    void request.answer.then((answer) => this.isEnded || this.#onAnswer(answer));
  }

  waitsFor(member: NodeId): boolean {
    return this.#openAttempts.some(({ to }) => to === member);
  }

  end(): void {
    this.isEnded = true;
    while (this.#openAttempts.length > 0) this.#openAttempts.pop()!.release();
  }
}

/** Runs a retry loop, and resolves with its result or with a late answer, whichever comes first. */
export function withAttempts(retry: (attempts: Attempts) => Promise<unknown>): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const succeed = (answer: unknown): void => (attempts.end(), resolve(answer));
    const attempts = new Attempts(succeed);
    retry(attempts).then(succeed, (error: unknown) => (attempts.end(), reject(error)));
  });
}

/** The calls that share one request, which is answered with a list. */
export class BatchedCalls implements RetriedCall {
  readonly #calls: readonly (RetriedCall | undefined)[];

  constructor(calls: readonly (RetriedCall | undefined)[]) {
    this.#calls = calls;
  }

  get isEnded(): boolean {
    return this.#calls.every((call) => call?.isEnded === true);
  }

  waitsFor(member: NodeId): boolean {
    return this.#calls.some((call) => call?.waitsFor(member) === true);
  }

  trackLate(request: LateRequest): void {
    let unreleasedCalls = this.#calls.length;
    const release = (): void => void (--unreleasedCalls === 0 && request.release());
    const answerList = request.answer as Promise<readonly unknown[]>;
    for (const [at, call] of this.#calls.entries()) {
      if (call === undefined) release();
      else call.trackLate({ ...request, answer: answerList.then((answers) => answers[at]), release });
    }
  }
}
