import { expect, it, vi } from 'vitest';
import { markOperation } from '../../../../src/services/transaction/branch.ts';
import type { ExecutedStep } from '../../../../src/services/transaction/coordinator/step.ts';
import { collectVotes, isHeld, withdrawVotes } from '../../../../src/services/transaction/coordinator/votes.ts';

function setup() {
  const [confirm, voter] = [() => {}, { vote: vi.fn(async () => {}), withdraw: vi.fn() }];
  markOperation(confirm, { voter: voter });
  const steps = [
    { label: 'plain', effect: 'done', branch: {} },
    { label: 'debit', effect: 'done', branch: { confirm } },
    { label: 'reserve', effect: 'done', branch: { confirm: () => {} } },
    { label: 'failed', effect: 'unknown', branch: { confirm } },
    { label: 'credit', effect: 'done', branch: { confirm } },
  ] as unknown as ExecutedStep[];
  return { voter, steps };
}

it('only held branches that succeeded are asked to vote and to withdraw', async () => {
  const [{ voter, steps }, held] = [setup(), ['debit', 'credit']];
  expect(steps.filter(isHeld).map(({ label }) => label)).toEqual(held);
  await collectVotes('t', steps);
  withdrawVotes('t', steps);
  for (const { mock } of [voter.vote, voter.withdraw]) expect(mock.calls).toEqual(held.map((label) => ['t', label]));
});

it('the vote fails if only the last branch refuses', async () => {
  const [{ voter, steps }, error] = [setup(), new Error('lost')];
  voter.vote.mockResolvedValueOnce().mockRejectedValueOnce(error);
  await expect(collectVotes('t', steps)).rejects.toBe(error);
});
