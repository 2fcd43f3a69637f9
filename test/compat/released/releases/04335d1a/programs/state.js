// What a log of updates allows: random commands, indexes, expiry, scheduled calls, watches, edited commands and migrations.
import assert from 'node:assert/strict';
import { defineState, expiresAt, map, orderedMap, schedule } from 'quorate/state';
import { openTestCluster, openTestState } from 'quorate/state/testing';
import { done } from '../../../program-support/tools.js';

const shop = defineState(
  { carts: map(), orders: map(), byUser: orderedMap(), timers: schedule() },
  {
    fill: ({ carts }, user, options) => carts.set(user, ['tea'], options),
    refill: ({ carts }, user) => carts.set(user, ['rice'], { expiresAt: expiresAt(carts, user) }),
    order({ orders, byUser, timers, context }, user) {
      const id = crypto.randomUUID();
      orders.set(id, 'open');
      byUser.set([user, context.index], id);
      return timers.add('cancel', [id], { delayMs: 9000, id });
    },
    pay: ({ orders, timers }, id) => void (timers.delete(id) && orders.set(id, 'paid')),
    cancel: ({ orders }, id) => orders.set(id, 'cancelled'),
  },
  {
    carts: ({ carts }) => [...carts.keys()],
    stateOf: ({ orders }, id) => orders.get(id),
    newestFirst: ({ byUser }, user) => [...byUser.values({ prefix: [user], reverse: true })],
  },
);

const member = await openTestState(shop);
const { state } = member;
for (const user of ['ann', 'bob', 'cy']) await state.fill(user, { ttlMs: 5000 });
await state.refill('bob');
await state.fill('cy'); // without a time it stays
const paid = await state.order('ann');
const unpaid = await state.order('ann');
await state.order('anna');
await state.pay(paid);
assert.deepEqual(await state.newestFirst('ann'), [unpaid, paid]);
const watch = member.watch('stateOf', [unpaid]);
assert.equal((await watch.next()).value, 'open');
await member.advance(4000);
assert.deepEqual(await state.carts(), ['ann', 'bob', 'cy']);
await member.advance(6000);
assert.deepEqual(
  [await state.carts(), await state.stateOf(paid), (await watch.next()).value],
  [['cy'], 'paid', 'cancelled'],
);
await watch.return();

const renamed = defineState(
  { baskets: map() },
  {},
  { all: ({ baskets }) => [...baskets] },
  {
    version: 2,
    migrate({ baskets }, from, collection) {
      for (const [user, items] of collection('carts', map())) baskets.set(user, { items, from });
    },
  },
);
const upgraded = await member.restart(renamed);
assert.deepEqual(await upgraded.state.all(), [['cy', { items: ['tea'], from: 1 }]]);
await upgraded.close();

const cluster = await openTestCluster(shop, { members: 3, seed: 7 });
const ids = [];
await cluster.withFaults(async () => {
  for (let count = 0; count < 10; count++) ids.unshift(await cluster.state.order('ann'));
});
for (const id of cluster.ids) assert.deepEqual(cluster.member(id).local.newestFirst('ann'), ids);
await cluster.close();
done();
