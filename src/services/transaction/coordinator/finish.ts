/**
 * The last phase of a saga: once the decision to commit or abort is made, runs the confirmations and compensations of
 * its steps.
 */
import { runObserved, sleepInBackground } from '../../../core/waiting/index.ts';
import { FinalError } from '../../../core/waiting/retry-decision.ts';
import { fullReasonOf } from '../../../engines/sql/errors.ts';
import { jointWorkOf, kindOf, markCall, type BranchContext } from '../branch.ts';
import { finishedMark } from '../records.ts';
import type { StepRecord } from '../store/store.ts';
import { checkResponse, isNonRetryable } from './errors.ts';
import { watchForHang } from './hung-calls.ts';
import type { SagaLedger } from './ledger.ts';
import type { CoordinatorSettings } from './options.ts';
import type { RetryOptions } from './saga.ts';
import { requestedDelayMs, createStepContext, stepBackoffMs, type ExecutedStep } from './step.ts';
import { traceStep } from './traced.ts';
import { isHeld } from './votes.ts';

/** The result of confirming or compensating steps. */
export interface FinishResult {
  /** Completion markers of the operations that succeeded. */
  readonly done: readonly StepRecord[];
  /** A message for each operation that failed. */
  readonly problems: string[];
  /** Whether any failure is known to be permanent. */
  readonly isFinal: boolean;
  /** The longest retry delay that the errors requested. */
  readonly retryAfterMs: number;
}

/** Attempts per operation before moving on to the next step. */
const MAX_IMMEDIATE_ATTEMPTS = 3;

/** How many prepared branches are confirmed at the same time. */
export const MAX_CONCURRENT_CONFIRMS = 8;

/** The steps to compensate or confirm at the end of a transaction. */
interface FinishPlan {
  readonly cancel: readonly ExecutedStep[];
  readonly confirm: readonly ExecutedStep[];
  /** Steps that may have taken effect and should be undone, but have no compensation. */
  readonly uncompensatable: readonly ExecutedStep[];
  /** Whether a failing compensation holds back the later ones, unless the transaction needs attention. */
  readonly keepsOrder?: boolean;
  /** Whether to run the operations even if they have completion markers. */
  readonly isRepeat?: boolean;
}

/**
 * Compensates and confirms steps in sequence; prepared branches are confirmed concurrently. A failing step blocks the
 * others only with `keepsOrder`.
 */
export async function finishSteps(
  plan: FinishPlan,
  ledger: SagaLedger,
  settings: CoordinatorSettings & {
    readonly saga: string;
    readonly options: RetryOptions;
    readonly signal: AbortSignal;
  },
): Promise<FinishResult> {
  const { clock, random, options, signal } = settings;
  const done: StepRecord[] = [];
  const problems: string[] = [];
  let hasPermanentFailure = false;
  let retryAfterMs = 0;
  const finish = async (operation: 'confirm' | 'cancel', step: ExecutedStep): Promise<void> => {
    const { label, branch } = step;
    if (plan.isRepeat !== true && ledger.history.isFinished(operation, label)) return;
    const what = `${operation === 'cancel' ? 'undoing' : 'confirming'} ${label}`;
    const activity = () => ({
      code: `the ${operation === 'cancel' ? 'compensation' : 'confirmation'} of the step ${label} of ${settings.saga}`,
      item: `the saga ${ledger.id}`,
    });
    const call = async (callSignal: AbortSignal): Promise<void> => {
      const context = createStepContext(ledger.id, label, operation, callSignal);
      if (step.effect === 'done' && jointWorkOf(branch) !== undefined) markCall(context, { isAfterRun: true });
      if (branch[operation] === undefined) await requireNoEffect(step, context);
      else checkResponse(await runObserved(clock, activity, () => branch[operation]!(context)), clock);
    };
    // A held branch is an open database transaction that no other process can end, so it gets one attempt even during a
    // shutdown.
    for (let attempt = 1; !signal.aborted || (attempt === 1 && isHeld(step)); attempt++) {
      try {
        await traceStep(ledger, { saga: settings.saga, step: step.name, operation }, () =>
          watchForHang(what, ledger, settings, call),
        );
        done.push({ name: finishedMark(operation, label), value: '' });
        break;
      } catch (error) {
        const isFinal = isNonRetryable(error);
        const isLast =
          isFinal || requestedDelayMs(error) > 0 || ledger.attempts > 0 || attempt === MAX_IMMEDIATE_ATTEMPTS;
        if (!isLast) {
          await sleepInBackground(clock, ledger.observeBackoff(stepBackoffMs(attempt, options, random), error), signal);
          continue;
        }
        retryAfterMs = Math.max(retryAfterMs, requestedDelayMs(error));
        hasPermanentFailure ||= isFinal;
        ledger.lastError = error;
        problems.push(`${what} fails: ${fullReasonOf(error)}`);
        break;
      }
    }
  };
  const needsAttention = (): boolean => hasPermanentFailure || ledger.attempts + 1 >= options.attentionAfter;
  for (const step of [...plan.cancel, ...plan.uncompensatable]) {
    // An open or prepared database transaction holds locks, and nobody has seen its changes.
    const isUnseen = isHeld(step) || kindOf(step.branch) === 'XA';
    if (problems.length === 0 || plan.keepsOrder !== true || isUnseen || needsAttention()) await finish('cancel', step);
  }
  for (const batch of confirmBatches(plan.confirm)) await Promise.all(batch.map((step) => finish('confirm', step)));
  return { done, problems, isFinal: hasPermanentFailure, retryAfterMs };
}

/** @throws FinalError unless `recall` shows that a step without a compensation had no effect */
async function requireNoEffect({ branch, effect }: ExecutedStep, context: BranchContext): Promise<void> {
  if (effect !== 'done' && (await branch.recall?.(context)) === null) return;
  const status = effect === 'done' ? 'the step has happened' : 'the step may have happened';
  throw new FinalError(`${status}, and has no undo; undo any effect by hand, then settle the transaction`);
}

/**
 * Groups consecutive prepared branches into batches. Other steps run alone and in order, because they may rely on
 * earlier confirmations.
 */
function confirmBatches(steps: readonly ExecutedStep[]): ExecutedStep[][] {
  const batches: ExecutedStep[][] = [];
  for (const step of steps) {
    const last = batches.at(-1) ?? [];
    const arePrepared = [step, ...last].every(({ branch }) => kindOf(branch) === 'XA');
    if (arePrepared && last.length > 0 && last.length < MAX_CONCURRENT_CONFIRMS) last.push(step);
    else batches.push([step]);
  }
  return batches;
}
