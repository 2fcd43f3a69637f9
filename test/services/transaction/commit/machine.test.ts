import { expect, it } from 'vitest';
import { threePhaseCommit, twoPhaseCommit, type CommitCommand } from '../../../../src/entries/transaction/commit.ts';

it('a coordinator that is also a participant commits only once its decision is durable', () => {
  const protocol = twoPhaseCommit();
  const machine = protocol.create('a', protocol.initialState('a'));
  const command = (given: CommitCommand): void => machine.step({ type: 'command', command: given }, 0);
  command({ type: 'commit', transaction: 't', attempt: 1, participants: ['a', 'b'] });
  command({ type: 'voted', transaction: 't', vote: 'yes' });
  machine.take();
  const message = { type: 'vote', transaction: 't', attempt: 1, vote: 'yes' } as const;
  machine.step({ type: 'message', from: 'b', message }, 0);
  const { writes, outputs } = machine.take();
  expect(writes.map(({ type }) => type)).toEqual(['decided', 'committed']);
  expect(outputs.map(({ output, after }) => [output.type, after])).toEqual([
    ['decided', 3],
    ['end', 3],
  ]);
});

it('a participant ignores a late decision on another attempt for the same transaction', () => {
  const protocol = twoPhaseCommit();
  const machine = protocol.create('a', protocol.initialState('a'));
  const of = (attempt: number) => ({ transaction: 't', attempt });
  machine.step({ type: 'message', from: 'c', message: { type: 'prepare', ...of(2), participants: ['a', 'b'] } }, 0);
  machine.step({ type: 'command', command: { type: 'voted', transaction: 't', vote: 'yes' } }, 0);
  machine.step({ type: 'message', from: 'c', message: { type: 'decision', ...of(1), decision: 'aborted' } }, 0);
  expect(protocol.status(machine.state()).inDoubt).toEqual(['t']);
});

it('a pre-committed participant of three-phase commit ignores a pre-abort', () => {
  const protocol = threePhaseCommit();
  const machine = protocol.create('a', protocol.initialState('a'));
  const attempt = { transaction: 't', attempt: 1 };
  machine.step({ type: 'message', from: 'c', message: { type: 'prepare', ...attempt, participants: ['a', 'b'] } }, 0);
  machine.step({ type: 'command', command: { type: 'voted', transaction: 't', vote: 'yes' } }, 0);
  machine.step({ type: 'message', from: 'c', message: { type: 'pre', ...attempt, decision: 'committed' } }, 0);
  machine.step({ type: 'message', from: 'b', message: { type: 'pre', ...attempt, decision: 'aborted' } }, 0);
  expect(machine.state().joined['t']!.phase).toBe('pre-committed');
});

it('a participant forgets a commit only when its own coordinator reports it as settled', () => {
  const protocol = twoPhaseCommit();
  const machine = protocol.create('a', protocol.initialState('a'));
  const attempt = { transaction: 't', attempt: 1 };
  machine.step({ type: 'message', from: 'c', message: { type: 'prepare', ...attempt, participants: ['a', 'b'] } }, 0);
  machine.step({ type: 'command', command: { type: 'voted', transaction: 't', vote: 'yes' } }, 0);
  machine.step({ type: 'message', from: 'c', message: { type: 'decision', ...attempt, decision: 'committed' } }, 0);
  machine.step({ type: 'command', command: { type: 'ended', transaction: 't', heuristic: null } }, 0);
  const keptAfter = (from: string): string[] => {
    machine.step({ type: 'message', from, message: { type: 'settled', transactions: ['t'] } }, 0);
    return Object.keys(machine.state().joined);
  };
  expect([keptAfter('d'), keptAfter('c')]).toEqual([['t'], []]);
});
