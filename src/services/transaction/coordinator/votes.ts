/**
 * A held branch keeps its database transaction open until the saga's decision, so it can lose its work, for example by
 * timing out. Before committing, the coordinator therefore asks each held branch to vote, which is a promise to keep
 * its work.
 */
import { operationOf, type Voter } from '../branch.ts';
import type { ExecutedStep } from './step.ts';

function voterOf({ branch, effect }: ExecutedStep): Voter | undefined {
  return effect === 'done' ? operationOf(branch, 'confirm')?.voter : undefined;
}

/** Whether the work of a step waits in an open database transaction, which ends with its process. */
export function isHeld(step: ExecutedStep): boolean {
  return voterOf(step) !== undefined;
}

/** Asks the held branches whether they can commit. @throws QuorateError with code `branch-lost` if one cannot */
export async function collectVotes(transaction: string, steps: readonly ExecutedStep[]): Promise<void> {
  await Promise.all(steps.flatMap((step) => voterOf(step)?.vote(transaction, step.label) ?? []));
}

/**
 * Withdraws the votes, so that the held branches can time out again. Called when the step that would have committed the
 * saga (its pivot) had no effect.
 */
export function withdrawVotes(transaction: string, steps: readonly ExecutedStep[]): void {
  for (const step of steps) voterOf(step)?.withdraw(transaction, step.label);
}
