import { watchTimeout, type WaitLimit } from './timeout.ts';

/** Calls that wait until a condition holds. They are checked in the order of their arrival. */
export class WaitingCalls {
  /** One entry per waiting call: the function that tests its condition, mapped to the function that rejects it. */
  readonly #checks = new Map<() => void, (reason: unknown) => void>();

  get size(): number {
    return this.#checks.size;
  }

  /**
   * Runs `attempt` at each {@link check}, and resolves with its first defined result. Resolves with `undefined` on
   * timeout.
   *
   * @throws any error of `attempt`; `signal.reason`
   */
  until<Result>(limit: WaitLimit, attempt: () => Result | undefined): Promise<Result | undefined> {
    return new Promise((resolve, reject) => {
      const finish = <Value>(settle: (value: Value) => void, value: Value): void => {
        this.#checks.delete(check);
        endLimit();
        settle(value);
      };
      const fail = (reason: unknown): void => finish(reject, reason);
      const check = (): void => {
        try {
          const result = attempt();
          if (result !== undefined) finish(resolve, result);
        } catch (error) {
          fail(error);
        }
      };
      const endLimit = watchTimeout(limit, () => finish(resolve, undefined), fail);
      this.#checks.set(check, fail);
    });
  }

  /** Runs the `attempt` of each call again. */
  check(): void {
    for (const check of this.#checks.keys()) check();
  }

  rejectAll(reason: unknown): void {
    for (const fail of this.#checks.values()) fail(reason);
  }
}
