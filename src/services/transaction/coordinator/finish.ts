import { pauseInBackground } from '../../../base/waiting/index.js';
import { fullReasonOf } from '../../../io/sql/errors.js';
import { preparedBranches } from '../branch.js';
import type { StepRecord } from '../store/store.js';
import { checkResponse, isFinal } from './errors.js';
import { contextOf, pauseMsAfter, type ExecutedStep } from './execution.js';
import { MARK, type Ledger } from './ledger.js';
import type { CoordinatorSettings } from './options.js';
import type { SagaOptions } from './saga.js';

/** What came of confirming or undoing steps. */
export interface Finished {
  /** What need not be repeated. */
  readonly done: readonly StepRecord[];
  /** Why the others have failed. */
  readonly problems: string[];
  /** Whether one of them will fail again, as far as is known. */
  readonly isFinal: boolean;
}

/** How often each is tried before the others have their turn. */
const FIRST_ATTEMPTS = 3;

/** How many prepared branches are confirmed at the same time. */
export const MAX_TOGETHER = 8;

/** Confirms or undoes steps, one after the other; prepared branches are confirmed together. One that fails does not hold up the others. */
export async function finishSteps(
  operation: 'confirm' | 'cancel',
  steps: readonly ExecutedStep[],
  ledger: Ledger,
  settings: CoordinatorSettings & { readonly options: Required<SagaOptions>; readonly signal: AbortSignal },
): Promise<Finished> {
  const { clock, random, options, signal } = settings;
  const done: StepRecord[] = [];
  const problems: string[] = [];
  let hasFinal = false;
  const finish = async ({ label, branch, isPivot }: ExecutedStep): Promise<void> => {
    const mark = `${MARK}${operation} ${label}`;
    if (ledger.isMarked(mark)) return;
    const context = contextOf(ledger.id, label, operation, signal);
    for (let attempt = 1; !signal.aborted; attempt++) {
      try {
        if (isPivot && operation === 'cancel' && branch.cancel === undefined) throw new Error('it may have happened');
        checkResponse(await branch[operation]?.(context));
        done.push({ name: mark, value: '' });
        break;
      } catch (error) {
        const isLast = isFinal(error) || ledger.attempts > 0 || attempt === FIRST_ATTEMPTS;
        if (!isLast) {
          await pauseInBackground(clock, pauseMsAfter(attempt, options, random), signal);
          continue;
        }
        hasFinal ||= isFinal(error);
        problems.push(`${operation === 'cancel' ? 'undoing' : 'confirming'} ${label} fails: ${fullReasonOf(error)}`);
        break;
      }
    }
  };
  const turns = operation === 'confirm' ? turnsOf(steps) : steps.map((step) => [step]);
  for (const turn of turns) await Promise.all(turn.map(finish));
  return { done, problems, isFinal: hasFinal };
}

/** Joins prepared branches that follow each other. Other steps keep their place: they may count on what was confirmed before them. */
function turnsOf(steps: readonly ExecutedStep[]): ExecutedStep[][] {
  const turns: ExecutedStep[][] = [];
  for (const step of steps) {
    const last = turns.at(-1) ?? [];
    const arePrepared = [step, ...last].every(({ branch }) => preparedBranches.has(branch));
    if (arePrepared && last.length > 0 && last.length < MAX_TOGETHER) last.push(step);
    else turns.push([step]);
  }
  return turns;
}
