import { describe, expect, it } from 'vitest';
import { initialState, type HeartbeatCommand } from '../../../../src/entries/detector/heartbeats.ts';
import { LinkedMachine } from '../../../../src/traffic/detector/heartbeats/linked-machine.ts';
import { gpidOf } from './any-message.ts';

function start(type: 'watch' | 'beatTo'): LinkedMachine {
  const options = { gpid: gpidOf(1, 1), firstHeartbeatMs: 2000, progressTimeoutMs: 500 };
  const machine = new LinkedMachine(options, initialState(options), { isOrdered: true, receivedFrom: () => 0 });
  sentAfter(machine, 0, { type, peer: 'b' });
  return machine;
}

function sentAfter(machine: LinkedMachine, now: number, ...commands: HeartbeatCommand[]): string[] {
  machine.step({ type: 'wake' }, now);
  for (const command of commands) machine.step({ type: 'command', command }, now);
  return machine.take().messages.map(({ to, message }) => `${message.type} ${to}`);
}

describe('the effects of a linked heartbeat machine', () => {
  it('include one heartbeat request to a peer whose first heartbeat has not arrived', () => {
    const machine = start('watch');
    expect([sentAfter(machine, 600), sentAfter(machine, 601)]).toEqual([['request b'], []]);
  });

  it('include a `silence` signal when a heartbeat is withheld', () => {
    expect(sentAfter(start('beatTo'), 1000)).toEqual(['silence b']);
  });

  it('put the `silence` signal before the next heartbeat when sending stops and restarts', () => {
    const sent = sentAfter(start('beatTo'), 100, { type: 'stopBeatingTo', peer: 'b' }, { type: 'beatTo', peer: 'b' });
    expect(sent).toEqual(['silence b', 'beat b']);
  });
});
