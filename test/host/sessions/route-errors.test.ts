import { expect, it } from 'vitest';
import { httpStatusOf, QuorateError } from '../../../src/entries/core.ts';
import { resultAfter } from '../../../src/host/sessions/route-errors.ts';

const firstError = (outcome: 'failed' | 'unknown') => new QuorateError('unavailable', '', { outcome });
const refusal = new QuorateError('conflict', 'another writer was first');

it.each(['failed', 'unknown'] as const)(
  'the refusal of a repeated request keeps its status, and takes the outcome %s from the first request',
  async (outcome) => {
    const error = await resultAfter(firstError(outcome), Promise.reject(refusal)).catch((error: unknown) => error);
    expect(error).toMatchObject({ code: 'conflict', outcome });
    expect(httpStatusOf(error)).toBe(httpStatusOf(refusal));
  },
);

it('a repeated request that is aborted rejects with the reason of the signal itself', async () => {
  const repeat = resultAfter(firstError('unknown'), Promise.reject(refusal), AbortSignal.abort(refusal));
  await expect(repeat).rejects.toBe(refusal);
});
