import { describe, expect, it } from 'vitest';
import { sizeOf } from '../../../src/core/codec/plain-size.ts';
import { parseRegisterMessage } from '../../../src/entries/paxos.ts';
import { resolveRegisterOptions } from '../../../src/paxos/register/options.ts';
import { newCluster } from './node-cluster.ts';

const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);

describe('the value of a register', () => {
  it.each([
    ['half a surrogate pair', 'a\ud83d'],
    ['two high surrogates', '\ud83d\ud83d'],
    ['two low surrogates', '\ude00\ude00'],
    ['a `__proto__` key', JSON.parse('{"__proto__":1}') as unknown],
    ['excessive nesting', nested(51)],
  ])('cannot contain %s', (_, value) => expect(sizeOf(value)).toBe(Infinity));

  it('is measured in UTF-8 bytes', () => {
    expect(['aü€\u{1f600}', new Uint8Array(10), true].map((value) => sizeOf(value))).toEqual([15, 15, 1]);
  });

  it('is restored from a multi-chunk checkpoint and later records, even for unusual values', async () => {
    const cluster = newCluster({ checkpointEveryBytes: 100_000 });
    const [a] = await cluster.startAll();
    const odd = [false, 0, '', '\u{1f600}\0', -1.5, Uint8Array.of(0, 255), {}, nested(50)];
    const values = [...odd, ...['p', 'q', 'r', 's', 't'].map((letter) => letter.repeat(40_000))];
    const keyOf = (i: number): string => ['constructor', 'ü\u{1f600}'][i] ?? `key ${i}`;
    for (const [i, value] of values.entries()) await cluster.settled(a.change(keyOf(i), 'set', value));
    await cluster.settled(a.delete(keyOf(3)));
    await cluster.stopAll();
    expect((await cluster.journal('a').readCheckpoint('registers', 0, 1))!.size).toBeGreaterThan(65_536);
    const [, b] = await cluster.startAll();
    expect(await cluster.settled(Promise.all(values.map((_, i) => b.read(keyOf(i)))))).toEqual(values.with(3, null));
  });

  it('does not share byte arrays with callers', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    const given = Uint8Array.of(1);
    const result = (await cluster.settled(a.change('k', 'set', given))) as Uint8Array;
    given[0] = result[0] = 2;
    expect(await cluster.settled(a.read('k'))).toEqual(Uint8Array.of(1));
  });
});

it('a change retried after a later change from the same client is not applied again', async () => {
  const cluster = newCluster();
  const [a, b] = await cluster.startAll();
  const once = (sequence: number) => ({ once: { client: 'c', sequence } });
  for (const sequence of [9, 10]) await cluster.settled(a.change('k', 'add', 1, once(sequence)));
  expect(await cluster.failure(b.change('k', 'add', 1, once(9)))).toMatchObject({
    code: 'superseded',
    outcome: 'unknown',
  });
  expect(await cluster.settled(b.read('k'))).toBe(2);
});

it.each([
  { key: '' },
  { key: '__proto__' },
  { value: NaN },
  { applied: null },
  { applied: { a: 1.5 } },
  { applied: { 'a b': 1 } },
])('the parser drops a proposal with %o', (wrong) => {
  const item = { key: 'k', ballot: { round: 1, proposer: 'a' }, value: 1, applied: {}, next: null };
  expect(parseRegisterMessage({ type: 'accept', items: [item] })).toBeDefined();
  expect(parseRegisterMessage({ type: 'accept', items: [{ ...item, ...wrong }] })).toBeUndefined();
});

it('the initial backoff is set by `backoffMs`', () => {
  expect(resolveRegisterOptions({ id: 'a', members: ['a'], changes: {}, backoffMs: 7 }).backoffMs).toBe(7);
});
