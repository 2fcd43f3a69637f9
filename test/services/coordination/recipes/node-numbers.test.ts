import { describe, expect, it } from 'vitest';
import { NodeNumbers } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

describe('node numbers', () => {
  it('are unique and the lowest available when processes take them concurrently', async () => {
    const owners = new Owners();
    const asked = Array.from({ length: 5 }, () => new NodeNumbers(owners.open(), 'shop').take());
    const numbers = (await owners.settled(Promise.all(asked))).map(({ number }) => number);
    expect(numbers.sort()).toEqual([0, 1, 2, 3, 4]);
  });

  it('are unique for concurrent calls in the same session', async () => {
    const owners = new Owners();
    const numbers = new NodeNumbers(owners.open(), 'shop');
    const taken = await owners.settled(Promise.all([numbers.take(), numbers.take(), numbers.take()]));
    expect(taken.map(({ number }) => number).sort()).toEqual([0, 1, 2]);
  });

  it('are free again once they are released', async () => {
    const owners = new Owners();
    const numbers = new NodeNumbers(owners.open(), 'shop');
    const [first] = [await numbers.take(), await numbers.take()];
    await first.release();
    expect((await numbers.take()).number).toBe(0);
  });

  it('are refused when all are taken', async () => {
    const owners = new Owners();
    const numbers = new NodeNumbers(owners.open(), 'shop', { count: 1 });
    await numbers.take();
    await expect(numbers.take()).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
  });

  it('are lost by a paused owner, whose late release does not affect the next owner', async () => {
    const owners = new Owners();
    const paused = owners.openPausable();
    const lost = await new NodeNumbers(paused.store, 'shop', { ttlMs: 1000 }).take();
    paused.pause();
    await owners.clock.run(1001);
    const store = owners.open();
    const next = await new NodeNumbers(store, 'shop').take();
    expect(next.number).toBe(0);
    await lost.release();
    expect((await store.get(next.key))?.revision).toBe(next.token);
    expect(() => lost.requireHeld()).toThrow();
  });

  it('are taken only once when the response to a request is lost', async () => {
    const owners = new Owners();
    const store = owners.openLosingAnswer();
    const { number, token } = await owners.settled(new NodeNumbers(store, 'shop').take());
    expect([number, (await owners.open().list('')).entries.map(({ revision }) => revision)]).toEqual([0, [token]]);
  });
});

it.each([
  [5, 2],
  [2, 1],
])('with %i node numbers, the third process in the queue takes number %i', async (count, number) => {
  const owners = new Owners();
  const store = owners.open();
  for (const name of ['a', 'b']) await store.put(`numbers/shop/wait-${name}.`, name);
  expect((await new NodeNumbers(store, 'shop', { count }).take()).number).toBe(number);
  await owners.run(10);
  expect((await store.list('numbers/shop/wait-')).entries).toMatchObject([{ text: 'a' }, { text: 'b' }]);
});
