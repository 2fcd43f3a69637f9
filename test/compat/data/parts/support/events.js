// SQL fixtures: aggregates with snapshots and later events, and a projection with one dropped and one lagging version.
import assert from 'node:assert/strict';
import { sqlStore } from 'quorate/coordination/sql';
import { Aggregate, Projection, storeSnapshots } from 'quorate/stream';
import { sqlStreams } from 'quorate/stream/sql';
import { holds, same, until } from './tools.js';

const KEYS = ['ann', 'bob', 'Kovač 😀'];
const initial = () => ({ amounts: new Set(), times: new Map(), total: 0n });
const evolve = ({ amounts, times, total }, { amount }) => ({
  amounts: amounts.add(amount),
  times: times.set(amount, new Date(amount)),
  total: total + BigInt(amount),
});
const amountsOf = (key) => [1, 2, 3, 4].map((step) => 10 * KEYS.indexOf(key) + step);

function open(database) {
  const stream = sqlStreams({ database }).stream('accounts', { versioned: true, partitions: 3 });
  const store = storeSnapshots(sqlStore({ database }));
  const evolved = [];
  const accounts = new Aggregate(stream, {
    initial,
    decide: (amount) => ({ amount }),
    evolve(state, event) {
      evolved.push(event.amount);
      return evolve(state, event);
    },
    snapshots: { store, schemaVersion: 2, every: 3, timeoutMs: 60_000 },
  });
  const deposits = new Projection(stream, 'deposits');
  const project = (version) =>
    deposits.run(version, ({ data }, { query }) => query(`INSERT INTO deposits VALUES (${version}, ${data.amount})`), {
      database,
    });
  const deposit = (key, amount) => accounts.execute(key, amount, { id: `request-${amount}` });
  return { stream, store, accounts, evolved, deposits, project, deposit };
}

export async function makeEvents(database) {
  await database.connection((query) => query('CREATE TABLE deposits (version integer, amount integer)'));
  const { stream, store, deposits, project, deposit } = open(database);
  for (const key of KEYS) {
    for (const amount of amountsOf(key).slice(0, 3)) await deposit(key, amount);
    await until('the snapshot is stored', () => store.get(`accounts/${key}`));
  }
  for (const version of [1, 2]) {
    const projector = await project(version);
    await stream.group(`deposits-v${version}`).untilCaughtUp();
    await deposits.untilReady(version);
    await projector.close();
  }
  await deposits.drop(1);
  const positions = [];
  for (const key of KEYS) positions.push((await deposit(key, amountsOf(key)[3])).position);
  return { positions };
}

export async function checkEvents(database, { positions }) {
  const { accounts, evolved, deposits, project, deposit } = open(database);
  for (const key of KEYS) {
    const state = amountsOf(key).reduce((before, amount) => evolve(before, { amount }), initial());
    assert.deepEqual((await accounts.load(key)).state, state);
  }
  same(evolved, [4, 14, 24], 'the events that are read behind the snapshots');
  for (const amount of [1, 4])
    holds(await deposit('ann', amount), { isRepeat: true, events: [{ amount }] }, 'a repeated command');
  const next = await deposit('ann', 99);
  same(next.version, 5, 'the next version');

  same(await deposits.current(), 2, 'the version of the projection that is ready');
  await assert.rejects(project(1), 'a dropped version does not run again');
  await project(2);
  for (const position of [...positions, next.position]) await deposits.waitFor(position);
  const rows = await database.connection((query) =>
    query('SELECT amount FROM deposits WHERE version = 2 ORDER BY amount'),
  );
  same(
    rows.map(({ amount }) => Number(amount)),
    [...KEYS.flatMap(amountsOf), 99],
    'each event is projected once',
  );
}
