import { callListeners } from '../../../core/call-listener.ts';
import { classifyResult, discard, returnedFailureOf } from '../../../core/calls/http-answers.ts';
import type { CallOptions } from '../../../core/calls/policy.ts';
import { canRepeat, isWorthRepeating, mayHaveBeenDone, type RepeatRules } from '../../../core/calls/repeating.ts';
import { breakerVerdictOf, isFinalError, isNotYet, type Verdict } from '../../../core/calls/verdict.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkList, checkOptionKeys } from '../../../core/options.ts';
import { afterEffects } from '../../../core/outcome.ts';
import { checkSignal } from '../../../core/waiting/index.ts';
import { CircuitBreaker, type BreakerState, type CircuitBreakerOptions } from '../breaker/circuit-breaker.ts';

/** Options of {@link Failover}. */
export interface FailoverOptions extends RepeatRules {
  /** Interchangeable targets, such as regions. In `standby` mode, list the preferred one first. */
  readonly targets: readonly string[];
  /**
   * How calls are spread. `standby`: one target gets all calls. `active`: all working targets take turns.
   *
   * @defaultValue `'standby'`
   */
  readonly mode?: 'standby' | 'active';
  /**
   * Whether calls return to a preferred target automatically when it recovers, or only after `switchTo`. Choose
   * `manual` if switching is costly, for example because caches are cold or data must be reconciled. Only for
   * `standby`.
   *
   * @defaultValue `'automatic'`
   */
  readonly failback?: 'automatic' | 'manual';
  /**
   * The options of each target's circuit breaker, which decides when the target counts as down and when it is tried
   * again.
   *
   * @defaultValue the defaults of `CircuitBreaker`, except that errors of the kind `not-yet` count
   */
  readonly breaker?: CircuitBreakerOptions;
  /** Called when the active target changes. Only for `standby`. */
  readonly onSwitch?: (target: string, before: string) => void;
}

/** What {@link Failover.status} returns. */
export interface FailoverStatus {
  /** The targets that get calls: one in `standby` mode, all working ones in `active` mode. */
  readonly active: readonly string[];
  readonly targets: Readonly<Record<string, BreakerState>>;
}

/**
 * Sends calls to another target when one is down. A failed call is retried on the next target when that is safe. For
 * many equivalent servers, use a balancer.
 *
 * `setAvailable(target, true)` resets the target's breaker. Call it when the target's health changes, not after every
 * check.
 *
 * Each target has a circuit breaker (the `breaker` option). Errors of the kind `not-yet` open it too, so that calls go
 * straight to a leader. A target that last answered with such an error is still asked when no other target is left, so
 * a new leader is found at once.
 */
export class Failover {
  readonly #targets: readonly string[];
  readonly #breakers: readonly CircuitBreaker[];
  readonly #options: FailoverOptions;
  readonly #isStandby: boolean;
  /** The index of the current target. In `active` mode, the next target in round-robin order. */
  #current = 0;
  /** For each target, whether it has answered with the kind `not-yet`, and has neither failed nor succeeded since. */
  readonly #isFollower: boolean[] = [];

  /** @throws InvalidOptionError */
  constructor(options: FailoverOptions) {
    checkOptionKeys('Failover', options, 'idempotent wasNotDone targets mode failback breaker onSwitch');
    const { mode = 'standby' } = options;
    this.#targets = [...new Set(checkList('targets', options.targets, 'names'))];
    if (this.#targets.length === 0)
      throw new InvalidOptionError('targets', options.targets, 'a list of at least one name');
    this.#isStandby = mode === 'standby';
    this.#options = options;
    this.#breakers = this.#targets.map(() => new CircuitBreaker(options.breaker, judgeTarget));
  }

  /**
   * Runs a task on a working target. If no target works and one returned a `Response`, resolves with that response.
   *
   * @throws RefusedError with code `circuit-open` if all targets are down
   * @throws the error of the task if no other target can be tried
   * @throws the signal's reason if the signal aborts
   */
  async run<T>(
    task: (target: string, signal: AbortSignal | undefined) => T | Promise<T>,
    options: CallOptions = {},
  ): Promise<T> {
    let lastFailure: { readonly error: unknown } | undefined;
    let response: T | undefined;
    let mayBeDone = false;
    try {
      const order = this.#order();
      for (const [position, index] of order.entries()) {
        const breaker = this.#breakers[index]!;
        const isLastResort = position >= this.#targets.length;
        const attempt = { hasStarted: false };
        const call = (signal: AbortSignal | undefined): T | Promise<T> => {
          attempt.hasStarted = true;
          return task(this.#targets[index]!, signal);
        };
        let result: T;
        try {
          if (isLastResort && breaker.status().forced) continue;
          result = await (isLastResort ? call(checkSignal(options.signal)) : breaker.run(call, options));
          this.#isFollower[index] = false;
          if (isLastResort && returnedFailureOf(result) === undefined && !breaker.status().forced) breaker.force(null);
        } catch (error) {
          if (attempt.hasStarted) this.#isFollower[index] = this.#staysFollower(index, error, options.signal);
          else if (this.#isFollower[index]) order.push(index);
          checkSignal(options.signal);
          if (attempt.hasStarted && !this.#shouldFailOver(error)) throw afterEffects(mayBeDone, error);
          mayBeDone ||= mayHaveBeenDone(error, this.#options);
          // `circuit-open` and the refusal of a known follower say less than an earlier error.
          if (lastFailure === undefined || (attempt.hasStarted && !(isLastResort && isNotYet(error))))
            lastFailure = { error };
          continue;
        } finally {
          if (this.#isStandby) this.#selectTarget();
        }
        const failure = returnedFailureOf(result);
        if (failure === undefined || !classifyResult(result, () => this.#shouldFailOver(failure))) return result;
        discard(response);
        response = result;
        mayBeDone ||= mayHaveBeenDone(failure, this.#options);
      }
      if (response === undefined) throw afterEffects(mayBeDone, lastFailure!.error);
      const lastResponse = response;
      response = undefined;
      return lastResponse;
    } finally {
      discard(response);
    }
  }

  /** Sends calls to this target from now on, as long as it works. Only for `standby` with `failback: 'manual'`. */
  switchTo(target: string): void {
    const index = this.#indexOf(target);
    if (!this.#isStandby || this.#options.failback !== 'manual')
      throw new InvalidOptionError(
        'target',
        target,
        "chosen automatically; switchTo needs mode: 'standby' and failback: 'manual'",
      );
    this.#breakers[index]!.force(null);
    this.#switch(index);
  }

  /**
   * Sets whether a target may get calls. Pass `false` when its health checks fail or for maintenance. The target then
   * gets no calls until you pass `true`.
   */
  setAvailable(target: string, isAvailable: boolean): void {
    this.#breakers[this.#indexOf(target)]!.force(isAvailable ? null : 'open');
    if (this.#isStandby) this.#selectTarget();
  }

  /** Which targets get calls, and the state of each. */
  status(): FailoverStatus {
    const states = this.#breakers.map((breaker) => breaker.status().state);
    const active = this.#targets.filter((_, i) => (this.#isStandby ? i === this.#current : states[i] === 'closed'));
    return { active, targets: Object.fromEntries(this.#targets.map((target, i) => [target, states[i]!])) };
  }

  /** Whether a target is a last resort after this error. A follower remains one until it shows that it is down. */
  #staysFollower(index: number, error: unknown, signal: AbortSignal | undefined): boolean {
    if (isNotYet(error)) return true;
    return this.#isFollower[index] === true && (isFinalError(error) || breakerVerdictOf(error, signal) !== 'failed');
  }

  /** Whether a failed call may be retried on the next target. */
  #shouldFailOver(error: unknown): boolean {
    return canRepeat(error, this.#options) && isWorthRepeating(error, this.#options);
  }

  /** The target indexes, in the order in which a call tries them. */
  #order(): number[] {
    let first = this.#isStandby && this.#options.failback !== 'manual' ? 0 : this.#current;
    const { length } = this.#targets;
    if (!this.#isStandby) {
      // Skip the turns of targets that are down, or the next target would get all of their calls.
      for (let i = 0; i < length && this.#breakers[first]!.status().retryAfterMs > 0; i++) first = (first + 1) % length;
      this.#current = (first + 1) % length;
    }
    return this.#targets.map((_, i) => (first + i) % length);
  }

  /**
   * Switches away from a target that is down. With automatic failback, also returns to a preferred target that has
   * recovered.
   */
  #selectTarget(): void {
    const { length } = this.#targets;
    const first = this.#options.failback === 'manual' ? this.#current : 0;
    for (let i = 0; i < length; i++) {
      const index = (first + i) % length;
      if (this.#breakers[index]!.status().state === 'closed') return this.#switch(index);
    }
  }

  #switch(index: number): void {
    const before = this.#current;
    if (index === before) return;
    this.#current = index;
    callListeners(() => this.#options.onSwitch?.(this.#targets[index]!, this.#targets[before]!));
  }

  #indexOf(target: string): number {
    const index = this.#targets.indexOf(target);
    if (index >= 0) return index;
    throw new InvalidOptionError('target', target, `one of: ${this.#targets.join(', ')}`);
  }
}

/** The default `judge` of the targets' breakers. */
function judgeTarget(error: unknown, signal: AbortSignal | undefined): Verdict | 'succeeded' {
  return isNotYet(error) ? 'failed' : breakerVerdictOf(error, signal);
}
