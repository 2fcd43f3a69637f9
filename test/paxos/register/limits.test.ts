import { expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/core/codec/messagepack.ts';
import { callError } from '../../../src/paxos/register/errors.ts';
import { resolveRegisterOptions } from '../../../src/paxos/register/options.ts';
import { ballot, changes, ScriptedNode } from './script.ts';

it("a register change fails with `too-large` if its value exceeds any member's message limit", () => {
  const node = new ScriptedNode();
  node.command({ type: 'limit', peer: 'b', maxBytes: 5000 });
  node.command({ type: 'limit', peer: 'c', maxBytes: 1000 });
  node.change('k', 'set', 'x'.repeat(991));
  node.completePrepare();
  node.completeChange('k', 'set', 'x'.repeat(990));
  expect(node.takeOutputs()).toMatchObject([{ type: 'failed', reason: 'too-large' }, { type: 'done' }]);
});

it('each member gets messages within its own limit', () => {
  const node = new ScriptedNode();
  node.command({ type: 'limit', peer: 'b', maxBytes: 1024 });
  node.input(...[1, 2, 3].map((id) => ({ type: 'command', command: { type: 'read', id, key: `k${id}` } }) as const));
  expect(node.sent()).toMatchObject([
    { to: 'b', message: { items: [{}, {}] } },
    { to: 'c', message: { items: [{}, {}, {}] } },
    { to: 'b', message: { items: [{ key: 'k3' }] } },
  ]);
});

it('every call in a batch fails when ballots are exhausted', () => {
  const node = new ScriptedNode();
  node.receive('b', 'prepare', { key: 'k', ballot: ballot(Number.MAX_SAFE_INTEGER, 'b') });
  node.input(...[1, 2, 3].map((id) => ({ type: 'command', command: { type: 'delete', id, key: 'k' } }) as const));
  expect(node.takeOutputs()).toMatchObject([1, 2, 3].map((id) => ({ type: 'failed', id, reason: 'exhausted' })));
});

it.each([
  ['exhausted', 'ballots-exhausted'],
  ['superseded', 'superseded'],
  ['full', 'too-many-registers'],
] as const)('a possibly applied change that ends as `%s` has an unknown outcome', (reason, code) => {
  const options = resolveRegisterOptions({ id: 'a', members: ['a'], changes });
  expect(callError('change', { type: 'unknown', id: 1, reason }, options)).toMatchObject({ code, outcome: 'unknown' });
});

it('a register node re-proposes at most 1000 deletions per garbage collection pass', () => {
  const deletion = { type: 'accepted', accepted: ballot(1, 'b'), value: null, applied: {}, next: null } as const;
  const deletions = Array.from({ length: 1001 }, (_, n) => ({ ...deletion, key: `k${n}` }));
  const node = new ScriptedNode({ records: [{ type: 'admitted' }, ...deletions] });
  node.wake();
  expect(node.items('prepare')).toHaveLength(1000);
});

it.each(['recover', 'read'] as const)('replies to a %s fit into a message with the longest keys and ids', (type) => {
  const from = 'b'.repeat(128);
  const node = new ScriptedNode({ members: ['a', from, 'c'], maxMessageBytes: 50_000 });
  const items = Array.from({ length: 100 }, (_, n) => ({
    key: `${n}`.padEnd(256, '鍵'),
    ballot: ballot(2 ** 50, from),
  }));
  for (const item of items) node.receive(from, 'accept', { ...item, value: 1, applied: {}, next: null });
  node.sent();
  const request = type === 'read' ? { type, items } : { type, ballot: ballot(2 ** 51, from), after: '' };
  node.input({ type: 'message', from, message: request });
  const largest = Math.max(...node.sent().map(({ message }) => messagePackCodec().encode(message).length));
  expect(largest).toBeLessThanOrEqual(50_000);
  expect(largest).toBeGreaterThan(35_000);
});

it.each([
  ['must leave space for the records of 100 clients', 8000, { type: 'failed', reason: 'too-large' }],
  ['may displace the records of further clients', 7000, { type: 'done' }],
])('a large register value %s', (_, length, output) => {
  const node = new ScriptedNode();
  const applied = Object.fromEntries(Array.from({ length: 200 }, (_item, at) => [`client ${100 + at}`, 1]));
  node.command({ type: 'limit', peer: 'b', maxBytes: 10_000 });
  node.change('k', 'set', 'x'.repeat(length));
  node.completeAccept(node.completePrepare({ accepted: ballot(1, 'A'), value: 1, applied }));
  expect(node.takeOutputs()).toMatchObject([output]);
});

it("a node's replies to itself stop accumulating while its disk hangs, and are repeated afterwards", () => {
  const node = new ScriptedNode();
  const { ownAnswers } = node.machine.state();
  const repeat = (times: number): void => {
    for (let n = 0; n < times; n++) node.wake(100);
  };
  for (let n = 0; n < 1000; n++) node.read(`k${n}`);
  repeat(70);
  const { length } = ownAnswers;
  repeat(5);
  expect(ownAnswers.length).toBe(length);
  node.sent();
  const id = node.read('late');
  node.receive('b', 'report', { ...node.items('read')[0]!, accepted: null, value: null, applied: {} });
  node.stored();
  repeat(2);
  expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: null }]);
});
