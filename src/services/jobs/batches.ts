/** Applies a change to any number of jobs, in batches that an engine accepts. */
import { checkList } from '../../core/options.ts';
import { asOneCall } from '../../core/outcome.ts';
import { checkLabel } from '../engine-client/strings.ts';
import { MAX_BATCH } from './engine.ts';

/** Validates and deduplicates ids, and splits them into batches of at most `MAX_BATCH`. */
export function batchesOf(value: string | Iterable<string>): string[][] {
  const list = typeof value === 'string' ? [value] : checkList('ids', value, 'ids of jobs');
  const ids = [...new Set(list.map((id) => checkLabel('id', id)))];
  const batches: string[][] = [];
  for (let index = 0; index < ids.length; index += MAX_BATCH) batches.push(ids.slice(index, index + MAX_BATCH));
  return batches;
}

/** Changes jobs in batches, and counts those that the engine has changed. */
export function countChanged(
  batches: readonly string[][],
  signal: AbortSignal | undefined,
  change: (ids: readonly string[]) => Promise<readonly unknown[]>,
): Promise<number> {
  return asOneCall(signal, async (write) => {
    let count = 0;
    for (const ids of batches) count += (await write(change(ids))).filter(Boolean).length;
    return count;
  });
}
