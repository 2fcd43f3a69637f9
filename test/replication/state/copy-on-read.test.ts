import { describe, expect, it } from 'vitest';
import { defineState, map, orderedMap, queue, type CommandState } from 'quorate/state';
import { openTestCluster, openTestState } from 'quorate/state/testing';
import { resetWarnings } from '../../../src/base/core/report.ts';
import { catchWarnings } from '../../support/warnings.ts';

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
    ['after each of two reads', ({ flat }) => [add(flat.get(1)), add(flat.get(1))], '723 123 123'],
    ['in a loop', ({ flat, line }) => [...flat.values(), ...line].map(add), '456 123 456'],
    ['through a `DataView`', ({ flat }) => new DataView(flat.get(3)!.buffer).setUint8(1, 9), '129 123 123'],
    ['after a set', ({ flat }) => [flat.set(4, Uint8Array.of(0, 4)), add(flat.get(4))], '1237 123 123'],
    ['before a set', ({ flat }) => [add(flat.get(1)), flat.set(1, Uint8Array.of(0, 9))], '923 123 123'],
    ['before a delete', ({ flat }) => [add(flat.get(1)), flat.delete(1)], '23 123 123'],
    ['at the head of a queue', ({ line }) => [add(line.shift()), add(line.peek())], '123 123 53'],
    ['before requeueing', ({ line }) => [add(line.peek()), line.push(line.shift() as Uint8Array)], '123 123 234'],
    ['in a slice', ({ flat }) => add(flat.get(1)!.slice()), '123 123 123'],
    [
      'under a reused tuple key',
      ({ nested }) => {
        for (const key: [number] = [1]; key[0] < 3; key[0]++) add(nested.get(key)!.rows[1]);
      },
      '123 453 123',
    ],
  ])('behave as in a plain Map or array when made %s', async (_, change, digits) => {
    catchWarnings();
    await using one = await filled(change);
    await one.state.change();
    expect(one.local.digits()).toBe(digits);
  });

  it('are replicated to all members, with one warning', async () => {
    resetWarnings();
    const warnings = catchWarnings();
    await using cluster = await openTestCluster(stateWith(changeEach));
    await Promise.all([cluster.state.fill(), cluster.state.change(), cluster.state.change()]);
    await cluster.catchUp();
    for (const id of cluster.ids) expect(cluster.member(id).local.digits()).toBe('183 183 183');
    expect(warnings).toMatchObject([{ message: expect.stringContaining('change changed stored bytes') }]);
  });

  it("preserve the entry's expiry", async () => {
    catchWarnings();
    await using one = await filled(changeEach);
    await one.state.change();
    await one.advance(21_000);
    expect(one.local.digits()).toBe(' 153 153');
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
