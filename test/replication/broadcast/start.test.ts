import { expect, it } from 'vitest';
import { parseMessage } from '../../../src/entries/clock/broadcast.ts';
import { Group } from './group.ts';

const members = ['a', 'b', 'c'];

/** Runs `steps` while `a` is paused: it receives no messages, and its timers do not fire. */
function withoutA(group: Group, steps: () => void): void {
  const a = group.machines['a']!;
  delete group.machines['a'];
  steps();
  group.machines['a'] = a;
}

it('a member that restarts while one peer is down still receives broadcasts from the other peers', () => {
  const group = new Group(members);
  group.broadcast('a', 'old');
  group.settle();
  withoutA(group, () => {
    group.start('c', members, 1000);
    group.settle();
    group.broadcast('b', 'new');
    group.settle(11_000);
  });
  expect(group.values('c')).toEqual(['resumed a', 'new']);
});

it('a restarted member delivers in causal order even if its handshake with a sender is late', () => {
  const group = new Group(members);
  group.start('c', members, 1000);
  withoutA(group, () => group.settle(100));
  group.broadcast('a', 'question');
  group.deliver((_, to) => to === 'b');
  group.sent.length = 0;
  group.broadcast('b', 'reply');
  group.settle();
  expect(group.values('c')).toEqual(['question', 'reply']);
});

it("a restarted member reports no loss for the sequence gap caused by a sender's restart", () => {
  const group = new Group(members);
  group.start('c', members, 1000);
  withoutA(group, () => group.settle(100));
  group.start('a', members, 2000);
  group.broadcast('a', 'new');
  group.settle();
  expect(group.values('c')).toEqual(['resumed a', 'new']);
});

it('a member that started while a sender was unreachable reports the skipped values as lost', () => {
  const group = new Group([]);
  for (const id of ['a', 'b']) group.start(id, members);
  group.broadcast('a', 'early');
  group.settle();
  group.start('c', members);
  withoutA(group, () => group.settle(11_000));
  group.settle();
  expect(group.outputs['c']!.at(-1)).toEqual({ type: 'lost', sender: 'a', count: 1 });
});

it('a member reports `resumed` for a sender that restarted before their handshake', () => {
  const group = new Group(members);
  withoutA(group, () => {
    group.start('c', members, 1000);
    group.settle(1000);
  });
  group.broadcast('a', 'question');
  group.deliver((_, to) => to === 'b');
  group.sent.length = 0;
  group.broadcast('b', 'reply');
  group.start('a', members, 2000);
  group.settle();
  expect(group.values('c')).toEqual(['resumed a', 'reply']);
});

it('a member reports a sender that restarts in the middle of its first handshake', () => {
  const group = new Group([]);
  for (const id of ['a', 'c']) group.start(id, ['a', 'c'], 1000);
  group.deliver((from) => from === 'a');
  group.broadcast('a', 'old');
  group.sent.length = 0;
  group.start('a', ['a', 'c'], 2000);
  group.settle();
  expect(group.values('c')).toEqual(['resumed a']);
});

const late = { type: 'seen', seen: { a: 0, b: 0 }, run: 0, knows: 0, first: 1, asks: false } as const;

it('a restarted member misses no values when a peer receives a message from before the restart', () => {
  const group = new Group(['a', 'b']);
  group.start('b', ['a', 'b'], 1000);
  group.settle();
  group.step('a', { type: 'message', from: 'b', message: late });
  group.broadcast('a', 'lost at first');
  group.sent.pop();
  group.settle();
  expect(group.values('b')).toEqual(['lost at first']);
});

it('a restarted member ignores a handshake addressed to its previous incarnation', () => {
  const group = new Group(['a', 'b']);
  group.broadcast('a', 'old');
  group.settle();
  group.start('b', ['a', 'b'], 1000);
  group.step('b', { type: 'message', from: 'a', message: late });
  group.settle();
  group.broadcast('a', 'new');
  group.settle();
  expect(group.values('b')).toEqual(['new']);
});

it('a member ignores an incarnation number that would overflow its sequence numbers', () => {
  const group = new Group(['a', 'b']);
  group.step('a', { type: 'message', from: 'b', message: { ...late, knows: Number.MAX_SAFE_INTEGER } });
  group.broadcast('a', 'next');
  expect(parseMessage(group.sent.at(-1)?.message)).toMatchObject({ value: 'next' });
});

it('a new member skips no values of a sender that is down for less than `giveUpAfterMs`', () => {
  const group = new Group([]);
  for (const id of ['a', 'b']) group.start(id, members);
  group.broadcast('a', 'early');
  group.settle(20_000);
  group.start('c', members);
  withoutA(group, () => group.settle(9000));
  group.settle();
  expect(group.values('c')).toEqual(['early']);
});

it('a repeated handshake does not skip values that a restarted member is still fetching', () => {
  const group = new Group([]);
  group.start('c', members);
  const offer = { ...late, seen: { a: 1 }, first: 2 };
  const value = { type: 'value', sender: 'a', number: 1, after: {}, value: 'kept' } as const;
  group.step('c', { type: 'message', from: 'b', message: late });
  for (const message of [offer, offer, value]) group.step('c', { type: 'message', from: 'a', message });
  expect(group.values('c')).toEqual(['kept']);
});

it('repeated `seen` messages from other peers do not extend the wait for a silent sender', () => {
  const group = new Group([]);
  group.start('c', members);
  for (let report = 0; report < 2; report++) {
    group.step('c', { type: 'message', from: 'b', message: late });
    group.settle(6000);
  }
  expect(group.values('c')).toEqual(['resumed a']);
});
