// Aggregates with refusals, repeated commands and old events, and both kinds of projection.
import assert from 'node:assert/strict';
import { Aggregate, memoryStreams, openMemoryProjection, Projection, upcasting } from 'quorate/stream';
import { done, fails, until } from '../../../program-support/tools.js';

const streams = memoryStreams();
await streams.stream('orders', { versioned: true }).append({ key: 'ann', data: { type: 'paid', euros: 1 } });
const events = streams.stream('orders', { schema: upcasting({ paid: [({ euros }) => ({ cents: 100 * euros })] }) });
const snapshots = new Map();
const definition = {
  initial: () => ({ cents: 0 }),
  async decide(cents) {
    if (cents < 0) throw Object.assign(new Error('no refunds'), { code: 'refused' });
    return cents === 0 ? [] : { type: 'paid', schemaVersion: 2, cents };
  },
  evolve: (state, { cents }) => Object.assign(state, { cents: state.cents + cents }), // in place, as the guide allows
};
const open = () =>
  new Aggregate(events, { ...definition, snapshots: { store: snapshots, schemaVersion: 1, every: 2 } });
await Promise.all([1, 2, 3].map((cents) => open().execute('ann', cents, { id: `request-${cents}` })));
const orders = open();
await fails(() => orders.execute('ann', -1), 'refused');
assert.deepEqual((await orders.execute('ann', 0)).events, []);
const repeat = await orders.execute('ann', 50, { id: 'request-2' });
assert.deepEqual([repeat.isRepeat, repeat.events[0].cents, repeat.state, repeat.version], [true, 2, { cents: 106 }, 4]);
await until('a snapshot is stored', () => snapshots.has('orders/ann'));

const revenue = await openMemoryProjection(events, { initial: () => 0, evolve: (sum, { cents }) => sum + cents });
assert.equal(revenue.state, 106);
const { position } = await orders.execute('bob', 4);
assert.equal(await revenue.waitFor(position), 110);
await revenue.close();

const totals = new Projection(events, 'totals');
assert.equal(await totals.current(), null);
for (const version of [1, 2]) {
  let sum = 0;
  await totals.run(version, ({ data }) => void (sum += data.cents));
  await totals.untilReady(version);
  assert.deepEqual([await totals.waitFor(position), sum], [version, 110]);
}

await orders.erase('ann');
await fails(() => open().load('ann'), 'erased');
assert.equal(snapshots.has('orders/ann'), false);
await streams.close();
done();
