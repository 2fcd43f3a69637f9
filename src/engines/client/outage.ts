import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError } from '../../core/errors.ts';
import { reasonOf } from '../../core/reason.ts';

/** Remembers why the latest request to an engine failed, for `status()`. The next answer of the engine clears it. */
export class Outage {
  #reason: string | null = null;

  /** Why the engine did not serve the latest request; `null` if it did. */
  get reason(): string | null {
    return this.#reason;
  }

  /** Records how a request ends, and returns its result. A request that its caller aborts proves nothing. */
  observe<Result>(request: Promise<Result>, signal?: AbortSignal): Promise<Result> {
    const answer = Promise.resolve(request); // a custom engine's lazy thenable must run only once
    answer.then(this.#clear, (error: unknown) => signal?.aborted === true || this.record(error));
    return answer;
  }

  /** Records the error of a request. A refusal, such as a conflict, is an answer. */
  record(error: unknown): void {
    const { kind, fault } = meaningOf(error);
    if (kind === 'stopped') return;
    const isFailure = fault === 'server' || kind === 'no-access' || kind === 'not-yet' || !isQuorateError(error);
    this.#reason = isFailure ? reasonOf(error) : null;
  }

  readonly #clear = (): void => {
    this.#reason = null;
  };
}
