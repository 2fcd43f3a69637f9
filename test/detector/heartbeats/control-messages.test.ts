import { describe, expect, it } from 'vitest';
import { HeartbeatMachine, initialState, type HeartbeatCommand } from '../../../src/entries/detector/heartbeats.ts';
import { gpidOf } from './any-message.ts';

function start(type: 'watch' | 'beatTo'): HeartbeatMachine {
  const options = { gpid: gpidOf(1, 1), firstHeartbeatMs: 2000, progressTimeoutMs: 500 };
  const machine = new HeartbeatMachine(options, initialState(options), { isOrdered: true, receivedFrom: () => 0 });
  sentAfter(machine, 0, { type, peer: 'b' });
  return machine;
}

function sentAfter(machine: HeartbeatMachine, now: number, ...commands: HeartbeatCommand[]): string[] {
  machine.step({ type: 'wake' }, now);
  for (const command of commands) machine.step({ type: 'command', command }, now);
  return machine.take().messages.map(({ to, message }) => `${message.type} ${to}`);
}

describe('the effects of a heartbeat machine', () => {
  it('include one heartbeat request to a peer whose first heartbeat has not arrived', () => {
    const machine = start('watch');
    expect([sentAfter(machine, 600), sentAfter(machine, 601)]).toEqual([['request b'], []]);
  });

  it('include a request at once for a newly watched peer, and a heartbeat for a new recipient', () => {
    const sent = sentAfter(start('watch'), 1, { type: 'watch', peer: 'c' }, { type: 'beatTo', peer: 'd' });
    expect(sent).toEqual(['request c', 'beat d']);
  });

  it('include a heartbeat in answer to a request', () => {
    const machine = start('beatTo');
    machine.step({ type: 'message', from: 'b', message: { type: 'request' } }, 100);
    expect(sentAfter(machine, 100)).toEqual(['beat b']);
  });

  it('include a `silence` signal when a heartbeat is withheld', () => {
    expect(sentAfter(start('beatTo'), 1000)).toEqual(['silence b']);
  });

  it('put the `silence` signal before the next heartbeat when sending stops and restarts', () => {
    const sent = sentAfter(start('beatTo'), 100, { type: 'stopBeatingTo', peer: 'b' }, { type: 'beatTo', peer: 'b' });
    expect(sent).toEqual(['silence b', 'beat b']);
  });
});

it('a heartbeat machine repeats its requests in the order of names, whichever peer was watched first', () => {
  const machine = start('watch');
  sentAfter(machine, 0, { type: 'watch', peer: 'a' });
  expect(sentAfter(machine, 600)).toEqual(['request a', 'request b']);
});
