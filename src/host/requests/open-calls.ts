import { isOwnTimeout, rejectWithCallerStack } from '../../core/caller-stack.ts';
import type { Clock } from '../../core/clock.ts';
import { TimeoutError } from '../../core/errors.ts';
import { checkSignal, Deadlines, holdProcess, onAbort } from '../../core/waiting/index.ts';
import type { CallOptions } from './call-options.ts';

/** A pending call, with the functions that settle its promise. @group Inner */
export interface OpenCall<Result> {
  /** Ends the call with a result. */
  readonly resolve: (result: Result) => void;
  /** Ends the call with an error. */
  readonly reject: (reason: unknown) => void;
  /** When the call times out, on the clock of its {@link OpenCalls}. */
  readonly deadline: number;
}

/** The calls that wait for an answer, by key, all with the same timeout. One timer serves them all. @group Inner */
export class OpenCalls<Key, Call extends OpenCall<never>> {
  readonly #calls = new Map<Key, Call>();
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #deadlines: Deadlines<Key>;
  /** Resolves when no call is left. */
  #drained: PromiseWithResolvers<void> | null = null;

  /** @param label - the name of the calls in timeout errors */
  constructor(clock: Clock, label: string, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#calls.size,
      isOpen: (key, deadline) => this.#calls.get(key)?.deadline === deadline,
      expire: (key) => this.take(key)?.reject(new TimeoutError(label, timeoutMs)),
    });
  }

  /** How many calls wait. */
  get size(): number {
    return this.#calls.size;
  }

  /** The deadline for a call made now. */
  deadline(): number {
    return this.#clock.now() + this.#timeoutMs;
  }

  /** Adds a call; its key must be free. */
  add(key: Key, call: Call): void {
    this.#calls.set(key, call);
    this.#deadlines.add(key, call.deadline);
  }

  /** Whether a call still waits. */
  has(key: Key): boolean {
    return this.#calls.has(key);
  }

  /** The call with this key, which stays open. */
  get(key: Key): Call | undefined {
    return this.#calls.get(key);
  }

  /** Removes and returns a call. */
  take(key: Key): Call | undefined {
    const call = this.#calls.get(key);
    if (call !== undefined) this.#calls.delete(key);
    this.#resolveIfDrained();
    return call;
  }

  /** Removes and returns all calls, in the order in which they were made. */
  takeAll(): Call[] {
    const calls = [...this.#calls.values()];
    this.#calls.clear();
    this.#resolveIfDrained();
    return calls;
  }

  /** Rejects all calls, or only those for whose key `matches` returns `true`. */
  rejectAll(reason: unknown, matches: (key: Key) => boolean = () => true): void {
    for (const [key, call] of this.#calls) {
      if (!matches(key)) continue;
      this.#calls.delete(key);
      call.reject(reason);
    }
    this.#resolveIfDrained();
  }

  /** Resolves when no call is pending: each was answered or given up. */
  async drained(): Promise<void> {
    if (this.#calls.size > 0) await (this.#drained ??= Promise.withResolvers<void>()).promise;
  }

  #resolveIfDrained(): void {
    if (this.#calls.size > 0) return;
    this.#drained?.resolve();
    this.#drained = null;
  }

  /** Stops the timer. Reject the remaining calls first. */
  close(): void {
    this.#deadlines.close();
  }
}

/**
 * Makes a call that the caller may cancel with its signal.
 *
 * @param begin - receives the call; if it throws, the promise rejects
 * @param clock - if this is the system clock, the process stays alive until the call has ended
 * @group Inner
 */
export function openCall<Result>(
  deadline: number,
  options: CallOptions | undefined,
  begin: (call: OpenCall<Result>) => void,
  clock?: Clock,
): Promise<Result> {
  return new Promise<Result>((resolve, reject) => {
    const signal = checkSignal(options?.signal);
    const release = clock && holdProcess(clock);
    const call: OpenCall<Result> = {
      resolve: (result) => (release?.(), unwatch?.(), resolve(result)),
      reject: (reason) => {
        release?.();
        unwatch?.();
        if (isOwnTimeout(reason, signal)) resolve(rejectWithCallerStack(reason));
        else reject(reason);
      },
      deadline,
    };
    const unwatch = signal && onAbort(signal, () => call.reject(signal.reason));
    try {
      begin(call);
    } catch (error) {
      call.reject(error);
    }
  });
}
