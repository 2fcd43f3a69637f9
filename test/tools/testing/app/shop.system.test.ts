import { expect, it, vi } from 'vitest';
import { openTestApp } from 'quorate/app/testing';
import { shopState, startShop } from '../../../../examples/shop/shop.ts';
import { Stream } from '../../../../src/services/stream/stream.ts';
import { runShop } from './shop.ts';

it("the shop's orders, charges and stock stay consistent under faults", async () => {
  expect(await runShop({ seed: 2, ms: 3000 })).toMatch(/crashes|stops|freezes|isolate|partition/);
});

it('the shop sends only one mail when a sale is republished after a long outage', async () => {
  const outside = { charge: async () => true, mail: vi.fn(async () => {}) };
  await using world = await openTestApp({ state: shopState, onError() {} }, (app) => startShop(app, outside));
  using append = vi.spyOn(Stream.prototype, 'append');
  append.mockImplementationOnce(function (this: Stream<unknown>, ...args) {
    return this.append(...args).then(() => new Promise<never>(() => {})); // the step never stores its result
  });
  const app = world.client();
  await app.state.restock(1);
  await world.runOn('a', (_, { handlers }) => {
    (handlers as { order(input: object): Promise<string> }).order({ user: 'ann' }).catch(() => {});
  });
  await world.advance(2000);
  for (const id of world.ids) await world.crash(id);
  await world.advance(600_000);
  for (const id of world.ids) await world.restart(id);
  await world.advance(60_000);

  const sales = [];
  for await (const record of app.streams.stream('sales').read()) sales.push(record);
  expect(sales).toHaveLength(1);
  expect(outside.mail).toHaveBeenCalledOnce();
});
