import type { Cancel, Clock } from '../../../core/clock.ts';
import { onDeadline } from '../../../core/waiting/index.ts';
import type { Interruption } from './execution-end.ts';
import type { ExecutedStep } from './step.ts';

/** A step's wait before its next attempt. */
export interface Backoff {
  readonly untilAgeMs: number;
  /** Whether the step needs attention, which only a release of the transaction records. */
  readonly isStuck: boolean;
}

/**
 * The steps that wait for their next attempt or for a child. Like a sleep, such a step does not count as running: it
 * continues on time while the saga is in memory, and does not keep it there.
 */
export class PausedSteps {
  readonly #clock: Clock;
  readonly #ageMs: () => number;
  readonly #backoffs = new Map<ExecutedStep, Backoff & { readonly cancel: Cancel; readonly resume: () => void }>();
  readonly #children = new Map<ExecutedStep, () => void>();

  constructor(clock: Clock, ageMs: () => number) {
    this.#clock = clock;
    this.#ageMs = ageMs;
  }

  get isEmpty(): boolean {
    return this.#backoffs.size + this.#children.size === 0;
  }

  get hasBackoff(): boolean {
    return this.#backoffs.size > 0;
  }

  /** The steps that wait for a child. */
  get parents(): ExecutedStep[] {
    return [...this.#children.keys()];
  }

  /** @param backoff - absent for the wait for a child, which only {@link resume} ends */
  add(step: ExecutedStep, backoff: Backoff | undefined, resume: () => void): void {
    if (backoff === undefined) return void this.#children.set(step, resume);
    const cancel = onDeadline(this.#clock, backoff.untilAgeMs - this.#ageMs(), () => this.resume(step));
    this.#backoffs.set(step, { ...backoff, cancel, resume });
  }

  resume(step: ExecutedStep): void {
    const backoff = this.#backoffs.get(step);
    const resume = backoff?.resume ?? this.#children.get(step);
    backoff?.cancel();
    this.#backoffs.delete(step);
    this.#children.delete(step);
    resume?.();
  }

  /** A request to release the saga for a retry, unless a step that is not stuck is due within the limit. */
  releaseRequest(limitMs: () => number): Interruption | null {
    const [step] = this.#backoffs.keys();
    if (step === undefined) return null;
    const soonAgeMs = this.#ageMs() + limitMs();
    const isDueSoon = [...this.#backoffs.values()].some(
      ({ untilAgeMs, isStuck }) => !isStuck && untilAgeMs <= soonAgeMs,
    );
    return isDueSoon ? null : { type: 'retry-later', attempts: step.attempts, problem: step.problem! };
  }

  /** Cancels the timers, so that no paused step continues. */
  close(): void {
    for (const { cancel } of this.#backoffs.values()) cancel();
  }
}
