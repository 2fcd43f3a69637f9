/**
 * Compensates failed steps while their saga continues. A compensation that waited for the end of the saga could undo a
 * later attempt at the same work.
 */
import { waitAtMost } from '../../../core/waiting/index.ts';
import { needsAttentionError } from './errors.ts';
import { finishSteps, type FinishResult } from './finish.ts';
import type { SagaLedger } from './ledger.ts';
import type { CoordinatorSettings } from './options.ts';
import type { AnySaga } from './saga.ts';
import { GRACE_MS, hasTimeout, type ExecutedStep } from './step.ts';
import { needsEarlyCancel } from './unfinished-steps.ts';

/** The parts of an `Execution` that compensations use. */
export interface CompensationHost {
  /** Aborts when running steps should stop. */
  readonly signal: AbortSignal;
  readonly steps: readonly ExecutedStep[];
  /** Whether the saga function has ended, so that its steps may have been compensated. */
  hasEnded(): boolean;
  /** Keeps the execution from ending normally until `work` has ended, and handles its error. Never rejects. */
  track(work: () => Promise<void>): Promise<void>;
}

/** A compensation that this execution has started. */
interface Compensation {
  /** Resolves with `undefined` if the execution was interrupted. */
  readonly result: Promise<FinishResult | undefined>;
  /** Resolves when `result` does, or after `GRACE_MS`. Steps with a different name wait only for this promise. */
  readonly grace: Promise<unknown>;
}

export class EarlyCompensations {
  readonly #definition: AnySaga;
  readonly #ledger: SagaLedger;
  readonly #settings: CoordinatorSettings;
  readonly #host: CompensationHost;
  readonly #compensations = new Map<ExecutedStep, Compensation>();
  /** The steps that may need an early compensation. A scan of all steps would make a fan-out quadratic. */
  readonly #failedSteps = new Set<ExecutedStep>();

  constructor(definition: AnySaga, ledger: SagaLedger, settings: CoordinatorSettings, host: CompensationHost) {
    this.#definition = definition;
    this.#ledger = ledger;
    this.#settings = settings;
    this.#host = host;
  }

  addIfFailed(step: ExecutedStep): void {
    if (needsEarlyCancel(step)) this.#failedSteps.add(step);
  }

  /** In call order. */
  #stepsToCompensate(): ExecutedStep[] {
    const failed = this.#failedSteps;
    for (const step of failed)
      if (!needsEarlyCancel(step) || this.#ledger.history.isFinished('cancel', step.label)) failed.delete(step);
    return failed.size === 0 ? [] : this.#host.steps.filter((step) => failed.has(step));
  }

  /**
   * Starts the due compensations while the saga sleeps or waits for an event. If they started only when the saga is
   * suspended, a slow compensation would delay the end of the wait.
   */
  startDue(): void {
    for (const step of this.#stepsToCompensate())
      if (!hasTimeout(step) && !this.#compensations.has(step)) this.#compensations.set(step, this.#start(step));
  }

  /** The failed steps to compensate before `next` runs. */
  dueBefore(next: ExecutedStep): ExecutedStep[] {
    const [{ steps }, due] = [this.#host, this.#stepsToCompensate()];
    // If a step timed out, its compensation is likely to hang too. So `next` waits for that compensation only if `next`
    // may be a retry of the same work.
    const mayBeRetryOf = (step: ExecutedStep): boolean => step.name === next.name || next.branch.cancel !== undefined;
    return due.filter((step) => steps.indexOf(step) < steps.indexOf(next) && (!hasTimeout(step) || mayBeRetryOf(step)));
  }

  /**
   * Compensates failed steps before `next` runs. A compensation that fails or hangs blocks only steps of the same name,
   * so that a dead provider does not block its fallback.
   *
   * @returns the failure that blocks `next`, if any
   */
  async runBefore(next: ExecutedStep, failed: readonly ExecutedStep[]): Promise<FinishResult | undefined> {
    for (const step of failed) if (!this.#compensations.has(step)) this.#compensations.set(step, this.#start(step));
    for (const step of failed) {
      const { result, grace } = this.#compensations.get(step)!;
      await grace;
      const finished = step.name === next.name ? await result : undefined;
      if (finished !== undefined && finished.problems.length > 0) return finished;
    }
    return undefined;
  }

  #start(step: ExecutedStep): Compensation {
    const [ledger, { promise: result, resolve }] = [this.#ledger, Promise.withResolvers<FinishResult | undefined>()];
    const compensate = async (): Promise<void> => {
      await ledger.flush(); // once its failure is stored, the step cannot run again
      const finished = await this.#compensate(step, this.#host.signal);
      ledger.addMarkers(finished.done);
      resolve(finished);
    };
    void this.#host.track(compensate).then(() => resolve(undefined));
    return { result, grace: waitAtMost({ clock: this.#settings.clock, timeoutMs: GRACE_MS }, result) };
  }

  /**
   * Handles a step that ignored its signal and succeeded after the saga had given up on it. Its compensation may already
   * have run and found nothing to undo.
   */
  async onLateSuccess(step: ExecutedStep, gaveUpAfter: 'abort' | 'timeout' | 'cancellation'): Promise<void> {
    const [{ steps }, { id }] = [this.#host, this.#ledger];
    const mayHaveRun = this.#compensations.has(step) || this.#host.hasEnded();
    if (step.branch.cancel === undefined || !mayHaveRun) return;
    const isRepeat = (other: ExecutedStep): boolean => other.name === step.name && other.cause !== step.cause;
    const isRepeated = gaveUpAfter !== 'abort' && steps.slice(steps.indexOf(step) + 1).some(isRepeat);
    const [problem] = isRepeated
      ? ['it has been repeated since']
      : (await this.#compensate(step, new AbortController().signal, { isRepeat: true })).problems;
    if (problem === undefined) return;
    const message = `a step of transaction ${id} succeeded after its ${gaveUpAfter}, and ${problem}; undo it by hand`;
    this.#settings.report.attention(id, message, needsAttentionError(message));
  }

  #compensate(step: ExecutedStep, signal: AbortSignal, { isRepeat = false } = {}): Promise<FinishResult> {
    const settings = { ...this.#settings, saga: this.#definition.name, options: this.#definition.options, signal };
    return finishSteps({ cancel: [step], confirm: [], uncompensatable: [], isRepeat }, this.#ledger, settings);
  }
}
