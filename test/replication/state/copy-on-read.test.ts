import { describe, expect, it } from 'vitest';
import { defineState, map, orderedMap, queue, type CommandState } from 'quorate/state';
import { openTestState } from 'quorate/state/testing';

const collections = {
  flat: map<number, Uint8Array>(),
  nested: orderedMap<[number], { rows: Uint8Array[] }>(),
  line: queue<Uint8Array>(),
};
type Change = (state: CommandState<typeof collections>) => unknown;

/** Each collection begins with three values, whose last bytes are 1, 2 and 3. */
const stateWith = (change: Change) =>
  defineState(
    collections,
    {
      fill({ flat, nested, line }) {
        for (const n of [1, 2, 3]) {
          flat.set(n, Uint8Array.of(0, n), { ttlMs: 20_000 });
          nested.set([n], { rows: [Uint8Array.of(0), Uint8Array.of(0, n)] });
          line.push(Uint8Array.of(0, n));
        }
      },
      change: (state) => void change(state),
    },
    {
      spoil: ({ flat }) => void add(flat.get(1)),
      digits: ({ flat, nested, line }) =>
        [[...flat.values()], [...nested.values()].map(({ rows }) => rows[1]!), [...line]]
          .map((all) => all.map((bytes) => bytes[1]).join(''))
          .join(' '),
    },
  );

const add = (bytes: unknown): number => ((bytes as Uint8Array)[1]! += 3);

const changeEach: Change = ({ flat, nested, line }) => [flat.get(2), nested.get([2])!.rows[1], [...line][1]].map(add);

async function filled(change: Change) {
  const one = await openTestState(stateWith(change));
  await one.state.fill();
  return one;
}

describe('in-place changes to stored bytes', () => {
  it.each<[string, Change, string]>([
    ['before a set', ({ flat }) => [add(flat.get(1)), flat.set(1, Uint8Array.of(0, 9))], '923 123 123'],
    ['before a set of the same array', ({ flat }) => [add(flat.get(1)), flat.set(1, flat.get(1)!)], '423 123 123'],
    ['before a delete', ({ flat }) => [add(flat.get(1)), flat.delete(1)], '23 123 123'],
    ['after a shift', ({ line }) => add(line.shift()), '123 123 23'],
    ['before requeueing', ({ line }) => [add(line.peek()), line.push(line.shift() as Uint8Array)], '123 123 234'],
    ['in a slice', ({ flat }) => add(flat.get(1)!.slice()), '123 123 123'],
  ])('are allowed when made %s', async (_, change, digits) => {
    await using one = await filled(change);
    await one.state.change();
    expect(one.local.digits()).toBe(digits);
  });

  it.each<[string, Change]>([
    ['in a map', ({ flat }) => add(flat.get(1))],
    ['in a loop', ({ flat }) => [...flat.values()].map(add)],
    ['through a `DataView`', ({ flat }) => new DataView(flat.get(3)!.buffer).setUint8(1, 9)],
    ['after a set', ({ flat }) => [flat.set(4, Uint8Array.of(0, 4)), add(flat.get(4))]],
    ['at the head of a queue', ({ line }) => [line.shift(), add(line.peek())]],
    [
      'under a reused tuple key',
      ({ nested }) => {
        for (const key: [number] = [1]; key[0] < 3; key[0]++) add(nested.get(key)!.rows[1]);
      },
    ],
  ])('reject the command, which changes nothing, when made %s', async (_, change) => {
    await using one = await filled(change);
    await expect(one.state.change()).rejects.toMatchObject({ code: 'read-only', outcome: 'failed' });
    expect(one.local.digits()).toBe('123 123 123');
  });

  it('are rolled back if the command throws', async () => {
    let runs = 0;
    await using one = await filled((state) => {
      if (++runs > 1) return;
      changeEach(state);
      throw new Error('no');
    });
    await expect(one.state.change()).rejects.toThrow('no');
    await one.state.change();
    expect(one.local.digits()).toBe('123 123 123');
  });

  it('are discarded if made by a query', async () => {
    await using one = await filled(() => {});
    one.local.spoil();
    await one.state.change();
    expect(one.local.digits()).toBe('123 123 123');
  });
});
