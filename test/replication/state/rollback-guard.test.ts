import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { RollbackGuard } from '../../../src/replication/state/rollback-guard.ts';

function open() {
  const options = {
    clock: new VirtualClock(),
    catchUp: vi.fn(async () => {}),
    isWanted: vi.fn(() => true),
    voters: vi.fn(() => ['a', 'b', 'c']),
    poll: vi.fn(async () => ['b', 'c']),
    changed: vi.fn(),
  };
  return { ...options, rollback: new RollbackGuard(options) };
}

it('rollback confirmations expire three seconds after their poll started', async () => {
  const { rollback, clock, isWanted, poll } = open();
  isWanted.mockReturnValueOnce(false);
  poll.mockImplementation(() => clock.run(2999).then(() => ['b']));
  await rollback.check();
  expect(rollback.confirmed).toEqual(['b']);
  await clock.run(1);
  expect(rollback.confirmed).toEqual([]);
});

it('a member refuses to roll back the data if its peers already ran an older release at startup', async () => {
  const { rollback, catchUp, changed } = open();
  catchUp.mockRejectedValueOnce(new Error('no leader'));
  for (const isRefused of [false, true, true]) {
    await rollback.check();
    expect([rollback.isRefused, rollback.confirmed]).toEqual([isRefused, []]);
  }
  expect(changed).toHaveBeenCalledOnce();
});

it('concurrent rollback checks share a single poll', async () => {
  const { rollback, isWanted, poll } = open();
  isWanted.mockReturnValueOnce(false);
  await Promise.all([rollback.check(), rollback.check(), rollback.check()]);
  expect(poll).toHaveBeenCalledOnce();
});

it('a majority can still roll back after an earlier change of voters', async () => {
  const { rollback, isWanted, voters } = open();
  isWanted.mockReturnValue(false);
  voters.mockReturnValueOnce(['a', 'b', 'replaced']);
  await rollback.check();
  await rollback.check();
  isWanted.mockReturnValue(true);
  await rollback.check();
  expect([rollback.isRefused, rollback.confirmed]).toEqual([false, ['b', 'c']]);
});

it('a rollback is still allowed if only the order of the voters has changed', async () => {
  const { rollback, isWanted, voters } = open();
  isWanted.mockReturnValue(false);
  await rollback.check();
  isWanted.mockReturnValue(true);
  voters.mockReturnValue(['c', 'a', 'b']);
  await rollback.check();
  expect(rollback.isRefused).toBe(false);
});

it('a rollback is refused if replacing a voter gave the older version its majority', async () => {
  const { rollback, isWanted, voters } = open();
  isWanted.mockReturnValue(false);
  await rollback.check();
  isWanted.mockReturnValue(true);
  voters.mockReturnValue(['a', 'b', 'd']);
  await rollback.check();
  expect(rollback.isRefused).toBe(true);
});
