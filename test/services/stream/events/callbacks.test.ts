import { expect, it } from 'vitest';
import { openShards } from '../../../../src/entries/shards.ts';
import { Aggregate, openMemoryProjection, upcasting } from '../../../../src/entries/stream.ts';
import { World } from '../world.ts';

const open = () => new World().open().stream('s', { versioned: true });
const REFUSED = { code: 'invalid-option' };

function* generator() {
  yield {};
}

it.each<[string, object]>([
  ['an async `initial` function', { initial: async () => 0 }],
  ['a generator as `evolve`', { evolve: generator }],
])('aggregates and projections refuse %s', async (_, changes) => {
  const rules = { initial: () => 0, evolve: () => 1, ...changes };
  const stream = open();
  await stream.append({ key: 'k', data: 1 });
  await expect(new Aggregate(stream, { ...rules, decide: () => 1 }).load('k')).rejects.toMatchObject(REFUSED);
  await expect(openMemoryProjection(stream, rules)).rejects.toMatchObject(REFUSED);
});

it('`openShards` rejects a generator function as `run`', async () => {
  const options = { name: 'r', count: 1, run: generator as never };
  await expect(openShards(new World().store, options)).rejects.toMatchObject(REFUSED);
});

it.each([generator, () => [{}, {}]])('an upcaster cannot return several events: %#', (step) => {
  const { validate } = upcasting({ placed: [step] } as never)['~standard'];
  expect(() => validate({ type: 'placed' })).toThrow('must return the event');
});

const EMPTY = { items: [] as unknown[] };

it.each([
  ['refuses commands once keys share their initial state', () => ({ ...EMPTY }), 'share an object'],
  ['accepts an `evolve` that changes a state of its own', () => ({ items: [] }), 'ok'],
])('an aggregate %s', async (_, initial: () => typeof EMPTY, expected) => {
  const evolve = (state: typeof EMPTY, event: unknown) => (state.items.push(event), state);
  const carts = new Aggregate(open(), { initial, evolve, decide: () => [{}] });
  const both = carts.execute('a', null).then(() => carts.execute('b', null));
  expect(await both.then(() => 'ok', String)).toContain(expected);
});
