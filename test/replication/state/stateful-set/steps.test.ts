import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { applyMembershipStep, isExpectedError } from '../../../../src/replication/state/stateful-set/steps.ts';

const member = { id: 'db-1', address: 'db-1.db:7' };

it.each([
  ['learner', { type: 'add', member, role: 'learner' }],
  ['voter', { type: 'add', member, role: 'voter' }],
  ['remove', { type: 'remove', member: 'db-1' }],
  ['welcome', { type: 'remove', member: 'db-1' }],
])('`applyMembershipStep` submits the right membership change for a %s step', async (type, change) => {
  const node = { changeMembers: vi.fn(), read: vi.fn() };
  const { signal } = new AbortController();
  await applyMembershipStep({ type, id: 'db-1' } as never, node as never, { domain: 'db', port: 7 } as never, signal);
  expect(node.changeMembers.mock.calls).toEqual([[change, { signal }]]);
  expect(node.read.mock.calls).toEqual(type === 'welcome' ? [[{ signal }]] : []);
});

it('`isExpectedError` accepts only errors expected during leader or membership changes', () => {
  const errors = (['not-leader', 'no-live-majority', 'journal-full'] as const).map(
    (code) => new QuorateError(code, code),
  );
  expect([...errors, new Error('bug')].map(isExpectedError)).toEqual([true, true, false, false]);
});
