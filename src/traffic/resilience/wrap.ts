import {
  CheckedOptions,
  queuedSignalOf,
  signalOf,
  type CallOptions,
  type Policy,
  type PolicyKind,
  type Task,
} from '../../core/calls/policy.ts';
import { isInstance, sharedSymbol } from '../../core/copies.ts';
import { QuorateError } from '../../core/errors.ts';
import type { TimeLimit } from './calls/time-limit.ts';

/**
 * The policies are in an order in which one policy keeps another from working. Code `policy-order`. The message gives
 * the right order.
 */
export class PolicyOrderError extends QuorateError {
  static override get name(): string {
    return 'PolicyOrderError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(problem: string, order: readonly PolicyKind[]) {
    super('policy-order', `${problem}; the right order is wrap(${order.map(nameOf).join(', ')})`);
  }
}

/**
 * The required nesting order of policies; lower ranks go outside. Breakers and throttles may nest either way, because
 * neither counts the other's rejections as failures.
 */
const RANKS: Readonly<Record<PolicyKind, number>> = {
  fallback: 0,
  'total-time-limit': 1,
  retry: 2,
  throttle: 3,
  breaker: 3,
  'rate-limit': 4,
  'attempt-time-limit': 5,
  'concurrency-limit': 6,
};

/**
 * Exceptions to `RANKS`: the lower-ranked kinds that a policy may still wrap. Around a retry, a breaker counts all
 * attempts as one call, and a concurrency limit holds one slot across them. Around a rate limit, a concurrency limit
 * keeps the pace: calls that were paced before they wait for a slot would leave together.
 */
const MAY_WRAP: Readonly<Partial<Record<PolicyKind, readonly PolicyKind[]>>> = {
  breaker: ['total-time-limit', 'retry'],
  'concurrency-limit': ['total-time-limit', 'retry', 'throttle', 'breaker', 'rate-limit', 'attempt-time-limit'],
};

/** For error messages: what goes wrong if a policy is nested too deeply. */
const NESTING_PROBLEMS: Readonly<Partial<Record<PolicyKind, string>>> = {
  fallback: 'it would hide failures from the outer policies',
  'total-time-limit': "the time limit would restart for each attempt (if you want that, use scope: 'attempt')",
  retry: 'the outer policy would count several attempts as one call',
  throttle: 'throttled calls would count against the outer limit',
  breaker: 'the breaker would miss hanging calls, or its refusals would count against the outer limit',
  'rate-limit': 'calls that wait for the rate limit would look slow, or occupy slots',
};
const SHARED_TIMEOUT_PROBLEM = "all attempts would share one time limit (if you want that, use scope: 'total')";

/**
 * A policy that runs each call through several nested policies. Made by {@link wrap}.
 *
 * @typeParam Signal - what a task gets: always a signal if one of the policies is a `TimeLimit`
 */
export class WrappedPolicy<Signal extends AbortSignal | undefined = AbortSignal | undefined> implements Policy {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('WrappedPolicy');
  }

  /** The wrapped policies, the outermost first. */
  readonly parts: readonly Policy[];

  /**
   * @throws PolicyOrderError if the policies are in a wrong order
   * @throws InvalidOptionError if an entry is not a policy
   */
  constructor(policies: readonly Policy[]) {
    this.parts = policies.flatMap((policy) => (isInstance(policy, WrappedPolicy) ? policy.parts : [policy]));
    checkOrder(this.parts.flatMap(({ kind }) => (kind === undefined ? [] : [kind])));
  }

  /** Runs a task through all policies. Rejects with the error of a policy or of the task. */
  async run<T>(task: (signal: Signal) => T | Promise<T>, options: CallOptions = {}): Promise<T> {
    const mayQueue = this.parts.some(({ kind }) => kind === 'concurrency-limit');
    return await this.#runFrom(0, task as Task<T>, options, mayQueue ? queuedSignalOf(options) : signalOf(options));
  }

  /** Returns the status of each policy, the outermost first. */
  status(): readonly { readonly kind: PolicyKind | undefined; readonly status: object | undefined }[] {
    return this.parts.map((part) => ({ kind: part.kind, status: part.status?.() }));
  }

  async #runFrom<T>(index: number, task: Task<T>, options: CallOptions, signal: AbortSignal | undefined): Promise<T> {
    const part = this.parts[index];
    if (part === undefined) return await task(signal);
    const checked = Object.assign(new CheckedOptions(), options, { signal });
    return await part.run((inner) => this.#runFrom(index + 1, task, options, inner), checked);
  }
}

/**
 * Combines policies, the outermost first: `wrap(retry, breaker, timeLimit).run(task)`. The result can be passed to
 * `wrap` again.
 *
 * A concurrency limit may go outside retries and timeouts; a timeout then frees the slot even if the task keeps
 * running. It may also go outside a rate limit, to keep an API's pace.
 *
 * @throws PolicyOrderError if the order would keep a policy from working, such as a fallback inside a circuit breaker
 * @throws InvalidOptionError if an argument is not a policy
 */
export function wrap<Policies extends readonly Policy[] = readonly Policy[]>(
  ...policies: Policies
): WrappedPolicy<
  true extends {
    [I in keyof Policies]: Policies[I] extends TimeLimit
      ? true
      : Policies[I] extends WrappedPolicy<infer Signal>
        ? undefined extends Signal
          ? false
          : true
        : false;
  }[number]
    ? AbortSignal
    : AbortSignal | undefined
> {
  return new WrappedPolicy(policies);
}

function checkOrder(kinds: readonly PolicyKind[]): void {
  const order = [...kinds].sort((a, b) => RANKS[a] - RANKS[b]);
  for (const [i, inner] of kinds.entries())
    for (const outer of kinds.slice(0, i).reverse()) {
      if (MAY_WRAP[outer]?.includes(inner)) continue;
      const problem =
        outer === 'attempt-time-limit' && inner === 'retry' ? SHARED_TIMEOUT_PROBLEM : NESTING_PROBLEMS[inner];
      if (RANKS[outer] > RANKS[inner])
        throw new PolicyOrderError(`the ${nameOf(inner)} cannot be inside the ${nameOf(outer)}: ${problem}`, order);
      if (outer === 'retry' && inner === 'retry')
        throw new PolicyOrderError('a retry inside another retry multiplies the attempts', [...new Set(order)]);
    }
}

function nameOf(kind: PolicyKind): string {
  return kind.replaceAll('-', ' ');
}
