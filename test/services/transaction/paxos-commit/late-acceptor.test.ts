import { expect, it } from 'vitest';
import { paxosCommit } from '../../../../src/entries/transaction/commit.ts';

const protocol = paxosCommit({ acceptors: ['x', 'y', 'z'] });
const roles = { leader: 'c', participants: ['a'] };
const end = (decision: 'aborted' | 'committed') =>
  ({ type: 'message', from: 'x', message: { type: 'end', transaction: 't', roles, decision } }) as const;

it.each([
  ['aborted', 'committed', 'journal'],
  ['aborted', 'committed', 'checkpoint'],
  ['committed', 'aborted', 'journal'],
] as const)(
  'a retry returns %s even if a late acceptor reports %s, after a restart from the %s',
  (first, late, source) => {
    const before = protocol.create('c', protocol.initialState('c'));
    before.step(end(first), 0);
    const state = protocol.initialState('c');
    for (const record of source === 'journal' ? before.take().writes : protocol.recordsOf(before.state()))
      protocol.replay(state, protocol.parseRecord(record)!);

    const after = protocol.create('c', state);
    after.step(end(late), 0);
    after.step({ type: 'command', command: { type: 'commit', transaction: 't', attempt: 0, participants: ['a'] } }, 0);
    expect(after.take().outputs).toMatchObject([{ output: { type: 'decided', decision: first } }]);
  },
);

it('a leader that has counted the votes for an abort returns `aborted` after a restart', () => {
  const command = { type: 'commit', transaction: 't', attempt: 0, participants: ['a'] } as const;
  const before = protocol.create('c', protocol.initialState('c'));
  before.step({ type: 'command', command }, 0);
  const message = protocol.parseMessage({ type: 'accepted', transaction: 't', roles, ballot: null, votes: ['no'] })!;
  for (const from of 'xy') before.step({ type: 'message', from, message }, 0);
  const state = protocol.initialState('c');
  for (const record of before.take().writes) protocol.replay(state, protocol.parseRecord(record)!);
  const after = protocol.create('c', state);
  after.step({ type: 'command', command }, 0);
  expect(after.take().outputs).toMatchObject([{ output: { type: 'decided', decision: 'aborted' } }]);
});

it('a node does not remember the abort of a transaction that another node leads', () => {
  const machine = protocol.create('y', protocol.initialState('y'));
  machine.step(end('aborted'), 0);
  expect([...protocol.recordsOf(machine.state())]).toEqual([]);
});

it('a late abort does not replace a commit that the leader is still announcing', () => {
  const command = { type: 'commit', transaction: 't', attempt: 0, participants: ['a'] } as const;
  const machine = protocol.create('c', protocol.initialState('c'));
  machine.step({ type: 'command', command }, 0);
  const message = protocol.parseMessage({ type: 'accepted', transaction: 't', roles, ballot: null, votes: ['yes'] })!;
  for (const from of 'yz') machine.step({ type: 'message', from, message }, 0);
  machine.step(end('aborted'), 0);
  machine.take();
  machine.step({ type: 'command', command }, 0);
  expect(machine.take().outputs).toMatchObject([{ output: { type: 'decided', decision: 'committed' } }]);
});

it.each([
  ['aborted', 'journal'],
  ['committed', 'journal'],
  ['committed', 'checkpoint'],
] as const)('an acceptor among forgetful nodes does not report %s, after a restart from the %s', (decision, source) => {
  const machine = protocol.create('y', protocol.initialState('y'));
  for (const fields of [
    { type: 'begin', roles, ballot: { round: 1, proposer: 'x' } },
    { type: 'forget', decision },
  ]) {
    const message = protocol.parseMessage({ transaction: 't', forgetful: true, ...fields })!;
    machine.step({ type: 'message', from: 'x', message }, 0);
  }
  const state = protocol.initialState('y');
  for (const record of source === 'journal' ? machine.take().writes : protocol.recordsOf(machine.state()))
    protocol.replay(state, protocol.parseRecord(record)!);
  expect(protocol.outcome!(state, 't')).toBeUndefined();
});

it('a leader that has heard from a forgetful node does not report an abort, after a restart from the checkpoint', () => {
  const machine = protocol.create('c', protocol.initialState('c'));
  const { message, ...input } = end('aborted');
  machine.step({ ...input, message: { ...message, forgetful: true } }, 0);
  const state = protocol.initialState('c');
  for (const record of protocol.recordsOf(machine.state())) protocol.replay(state, protocol.parseRecord(record)!);
  expect(protocol.outcome!(state, 't')).toBeUndefined();
});
