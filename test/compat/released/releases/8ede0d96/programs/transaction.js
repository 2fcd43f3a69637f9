// Sagas with steps of each kind on SQLite, an outbox and an inbox, and atomic commitment by three protocols.
import assert from 'node:assert/strict';
import Sqlite from 'libsql';
import { MemoryJournal } from 'quorate/storage/memory';
import * as transaction from 'quorate/transaction';
import { CommitNode, paxosCommit, threePhaseCommit, twoPhaseCommit } from 'quorate/transaction/commit';
import { MemoryNetwork } from 'quorate/transport/memory';
import { done, fails, hasFields, until } from '../../../program-support/tools.js';

const {
  Fence,
  FinalError,
  Inbox,
  inDatabase,
  MemoryTransactionStore,
  openCoordinator,
  Outbox,
  saga,
  sqliteDatabase,
  TransactionTable,
} = transaction;
const database = sqliteDatabase(new Sqlite(':memory:'));
const sql = (text) => database.transaction((query) => query(text));
await sql('CREATE TABLE accounts (owner text PRIMARY KEY, money integer CHECK (money >= 0))');
await sql("INSERT INTO accounts VALUES ('ann', 20)");
const [table, fence, outbox, inbox] = [TransactionTable, Fence, Outbox, Inbox].map((Class) => new Class(database));
await table.createTables();
for (const one of [fence, outbox, inbox]) await one.createTable();

const calls = [];
const pay = saga('pay', async (step, { amount, status = 200 }) => {
  const hotel = (action) => () => void calls.push(action);
  await step('hotel', { run: hotel('reserve'), confirm: hotel('confirm'), cancel: hotel('cancel') });
  const add = (sum) => (query) => query('UPDATE accounts SET money = money + ?', [sum]);
  await step('debit', inDatabase(fence, { run: add(-amount), cancel: add(amount) }));
  await step('mail', ({ key }) => {
    assert.equal(typeof key, 'string');
    if (calls.push('mail') === 2) throw new Error('not now');
    if (status === 0) throw new FinalError('no address');
    return status === 200 ? null : new Response(null, { status });
  });
  return amount;
}, { firstPauseMs: 1 }); // prettier-ignore
for (const [name, store] of Object.entries({ memory: new MemoryTransactionStore(), table })) {
  const coordinator = openCoordinator({ store, transactions: [pay], onProblem: assert.fail });
  for (let times = 0; times < 2; times++) assert.equal(await coordinator.run(pay, `${name}-1`, { amount: 5 }), 5);
  assert.deepEqual(calls.splice(0), ['reserve', 'mail', 'mail', 'confirm']);
  for (const [id, input, step] of [
    [2, { amount: 50 }, 'debit'],
    [3, { amount: 1, status: 409 }, 'mail'],
    [4, { amount: 1, status: 0 }, 'mail'],
  ]) {
    assert.equal((await fails(() => coordinator.run(pay, `${name}-${id}`, input), 'transaction-aborted')).step, step);
    assert.equal(calls.splice(0).at(-1), 'cancel');
  }
  hasFields(await coordinator.operator.get(`${name}-1`), {
    id: 'string',
    name: 'string',
    state: 'string',
    steps: 'array',
  });
  assert.deepEqual(await coordinator.operator.list({ stuck: true }), []);
  await coordinator.close();
}
assert.equal((await sql('SELECT money FROM accounts'))[0].money, 10);

await assert.rejects(
  database.transaction((query) => outbox.add(query, { key: 'order-7', body: 0 }).then(() => assert.fail('undone'))),
);
for (const body of [1, 2]) await database.transaction((query) => outbox.add(query, { key: 'order-7', body }));
const handled = [];
const receive = ({ id, body }) => inbox.run({ consumer: 'stock', id }, () => handled.push(body));
const relay = outbox.relay(async (message) =>
  assert.deepEqual([(await receive(message)).isRepeated, (await receive(message)).isRepeated], [false, true]),
);
await relay.idle();
await relay.close();
assert.deepEqual([handled, await outbox.failing()], [[1, 2], []]);

const ids = ['a', 'b', 'c'];
for (const protocol of [twoPhaseCommit(), paxosCommit({ acceptors: ids }), threePhaseCommit()]) {
  const [network, committed] = [new MemoryNetwork(), new Set()];
  const open = (id) => {
    const participant = {
      prepare: (name) => (name === 'bad' && id === 'c' ? 'no' : 'yes'),
      commit: (name) => void committed.add(`${name} ${id}`),
      abort() {},
    };
    return CommitNode.open({ transport: network.transport(id), journal: new MemoryJournal(), participant, protocol });
  };
  const nodes = await Promise.all(ids.map(open));
  assert.deepEqual([await nodes[0].commit('bad', ids), await nodes[0].commit('good', ids)], ['aborted', 'committed']);
  await until('all commit', () => committed.size === 3);
  assert.deepEqual([...committed].sort(), ['good a', 'good b', 'good c']);
  await Promise.all(nodes.map((node) => node.close()));
}
done();
