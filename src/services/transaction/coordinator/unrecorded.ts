import { jointWorkOf } from '../branch.ts';
import { BranchFence } from '../fence.ts';
import { isLocal, type TransactionStore } from '../store/store.ts';
import { isNonRetryable } from './errors.ts';
import type { StepsToFinish } from './unfinished-steps.ts';

/**
 * Finds the completed steps of an aborting saga that neither the store nor the saga function knows. Stored format: 0.1.0
 * recorded `inDatabase` steps only in their fence (the table of a `BranchFence`). This reads the fences of the other
 * steps, and the default fence in the store's database, because an aborting function may not reach any fence.
 *
 * @throws database errors
 */
export async function unrecordedSteps(
  id: string,
  { steps, uncalledLabels }: StepsToFinish,
  store: TransactionStore,
): Promise<string[]> {
  const found: string[] = [];
  for (const fence of new Set(steps.flatMap(({ branch }) => jointWorkOf(branch)?.fence ?? [])))
    found.push(...(await readUnfinishedSteps(fence, id)));
  if (isLocal(store)) found.push(...(await readUnfinishedSteps(new BranchFence(store.database), id)));
  const known = new Set([...uncalledLabels, ...steps.map(({ label }) => label)]);
  return [...new Set(found).difference(known)];
}

async function readUnfinishedSteps(fence: BranchFence, id: string): Promise<string[]> {
  const done = await fence.doneIn(id).catch((error: unknown) => {
    if (isNonRetryable(error)) return []; // no such table, or no permission to use it
    throw error;
  });
  const finished = new Set(done.filter(({ operation }) => operation !== 'run').map(({ branch }) => branch));
  return done.map(({ branch }) => branch).filter((branch) => !finished.has(branch));
}
