import { describe, expect, it, vi } from 'vitest';
import type { GroupEvent } from '../../../src/entries/membership.js';
import { rotateKey } from '../../../src/replication/membership/node/rotate-key.js';
import { memberOf, runOf, Solo } from './solo.js';

describe('a member whose ping is open', () => {
  function pinged(): { readonly solo: Solo; readonly sequence: number } {
    const solo = new Solo().meet(memberOf('a'));
    for (;;) {
      for (const { message } of solo.clear().pass(10).sent) {
        if (message.type === 'ping') return { solo, sequence: message.sequence };
      }
    }
  }
  const ack = { type: 'ack', coordinate: null, updates: [], events: [] } as const;

  it('is suspected though it answers an earlier one', () => {
    const { solo, sequence } = pinged();
    solo.hear('a', { ...ack, sequence: sequence - 1 }).pass(1000);
    expect(solo.machine.member('a')?.state).toBe('suspect');
  });

  it('is suspected though one answers that was not asked', () => {
    const { solo, sequence } = pinged();
    solo.hear('stranger', { ...ack, sequence }).pass(1000);
    expect(solo.machine.member('a')?.state).toBe('suspect');
  });

  it('is not suspected when it was restarted meanwhile', () => {
    const { solo } = pinged();
    solo.gossip('a', memberOf('a', { run: runOf(200) })).pass(1000);
    expect(solo.told('suspected')).toEqual([]);
  });

  it('is not suspected when it has left meanwhile', () => {
    const { solo } = pinged();
    solo.gossip('a', memberOf('a', { state: 'left' })).pass(1000);
    expect(solo.told('suspected')).toEqual([]);
  });
});

describe('another member', () => {
  it('is told as updated when only its address is new', () => {
    const solo = new Solo().meet(memberOf('a')).gossip('a', memberOf('a', { incarnation: 1, address: 'new:1' }));
    expect(solo.told('updated')).toHaveLength(1);
  });

  it('is told as failed once, though a later incarnation fails too', () => {
    const solo = new Solo().meet(memberOf('a'));
    for (const incarnation of [0, 1]) solo.gossip('b', memberOf('a', { state: 'failed', incarnation }));
    expect(solo.told('failed')).toHaveLength(1);
  });
});

describe('this member', () => {
  it('comes back with the metadata that it got after it had left', () => {
    const solo = new Solo().command({ type: 'leave' }).command({ type: 'describe', metadata: { zone: 'x' } });
    expect(solo.command({ type: 'join', seeds: [] }).machine.self.metadata).toEqual({ zone: 'x' });
  });

  it('does not answer a suspicion while another process has its name', () => {
    const solo = new Solo().gossip('a', memberOf('self', { run: runOf(200), address: 'other:1' }));
    solo.gossip('a', memberOf('self', { state: 'suspect' }), 'a');
    expect(solo.machine.self.incarnation).toBe(0);
  });

  it('leaves its name to a newer process when neither has an address', () => {
    const solo = new Solo({ address: null }).gossip('a', memberOf('self', { run: runOf(200), address: null }));
    expect(solo.told('conflict')).toHaveLength(1);
  });
});

describe('an event', () => {
  const told = { name: 'e', body: new Uint8Array(1), relays: null };

  it('is not told again after it was forgotten before an earlier one', () => {
    const at = (time: number): GroupEvent => ({ ...told, origin: 'a', run: runOf(100), time });
    const times = [2, 1, ...Array.from({ length: 1024 }, (_, i) => i + 3)];
    const solo = new Solo().hear('a', { type: 'gossip', updates: [], events: times.map(at) }).clear();
    expect(solo.hear('a', { type: 'gossip', updates: [], events: [at(2)] }).told('event')).toEqual([]);
  });

  it('is new after an exchange with a member that has heard none', () => {
    const solo = new Solo().command({ type: 'tell', ...told }).meet(memberOf('a'));
    expect(solo.command({ type: 'tell', ...told }).told('event')).toHaveLength(2);
  });
});

it('the seeds of a join are still asked after a second join', () => {
  const solo = new Solo().command({ type: 'join', seeds: ['a'] }).command({ type: 'join', seeds: ['b'] });
  expect(
    new Set(
      solo
        .clear()
        .pass(1000)
        .sent.map(({ to }) => to),
    ),
  ).toEqual(new Set(['a', 'b']));
});

it('metadata is refused when its letters of three bytes take too much room', () => {
  expect(() => new Solo({ metadata: { text: '€'.repeat(170) } })).toThrow('512 bytes');
});

it('a rotation ends before the new key is used, when a member refuses it', async () => {
  const query = vi.fn().mockResolvedValue({ answers: new Map([['b', false]]), missing: [] });
  const rotation = await rotateKey({ query } as never, { add: () => 'id' } as never, 'secret');
  expect([rotation, query.mock.calls.length]).toEqual([{ id: 'id', isDone: false, missing: ['b'] }, 1]);
});
