// The XA branches that a killed coordinator left prepared, before and after its decision. A dump lacks prepared
// transactions, so `prepared.json` has the server's id of each, with statements that repeat its writes and locks.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FinalError, openCoordinator, saga, TransactionTable, XaBranches } from 'quorate/transaction';
import { KEEP_MS, never, same, until } from './tools.js';

/** The check ends the branches of `bank` with `recover`, and leaves those of `shop` to the resumed sagas. */
const BANK = { coordinator: '0f9c1c1e-5d0e-4c57-9a3b-3a1d0f1f8f11' };
const SHOP = { coordinator: 'shop_coordinator-1', formatId: 1 };

/** Has 27 bytes when escaped, the most that MySQL allows beside a UUID. So the counter of a repeat does not fit. */
const DEBIT = "débit: Ann's 10.00";

/** The tables that a branch writes to. */
const WRITTEN = ['quorate_fence', 'bookings'];

const contextOf = (transaction, branch) => ({ transaction, branch, signal: new AbortController().signal });
const book = (query, { transaction, branch }) =>
  query(`INSERT INTO bookings VALUES ('${transaction.split('.')[0]}', '${branch.replaceAll("'", "''")}')`).then(
    () => 1,
  );

/** Creates the tables and their accessors, as an application does at startup. */
async function open(database) {
  const store = new TransactionTable(database);
  const [bank, shop] = [BANK, SHOP].map((options) => new XaBranches(database, options));
  await store.createTables();
  await bank.createTable();
  return { store, bank, shop, sql: (text) => database.connection((query) => query(text)) };
}

function startCoordinator(store, { debit, reserve, approve }) {
  const run = async (step) => {
    const booked = [await step(DEBIT, debit), await step(DEBIT, debit), await step('reserve', reserve)];
    await step('approve', approve);
    return booked;
  };
  const order = saga('order', run, { timeoutMs: Infinity, firstPauseMs: 10, maxPauseMs: 200 });
  const coordinator = openCoordinator({ store, leaseMs: 4000, pollMs: 100, keepMs: KEEP_MS, onProblem() {} });
  coordinator.work([order]);
  return { coordinator, order };
}

const refuse = () => Promise.reject(new FinalError('not approved'));
const namesOf = (branches) =>
  branches.map(({ coordinator, transaction, branch }) => [coordinator, transaction, branch]).sort();

async function makeBranches({ database, maxIdLength }) {
  const { store, bank, shop, sql } = await open(database);
  await sql('CREATE TABLE bookings (saga varchar(20), step varchar(40))');
  // The longest id makes PostgreSQL's name for the repeated step too long as well.
  const committing = 'committing.'.padEnd(maxIdLength, 'x');
  const stopped = new Set();
  const stop = ({ transaction }) => (stopped.add(transaction), never());
  const [debit, reserve] = [bank, shop].map((xa) => Object.assign(xa.branch(book), { confirm: stop, cancel: stop }));
  const prepare = reserve.run;
  reserve.run = (context) =>
    prepare(context).then((result) => (context.transaction === 'unrecorded' ? stop(context) : result));
  const approve = (context) => ({ open: stop, aborting: refuse })[context.transaction]?.(context);

  const { coordinator, order } = startCoordinator(store, { debit, reserve, approve });
  // `unrecorded` stops between preparing a branch and storing the step's result.
  const states = { [committing]: 'committing', aborting: 'aborting', open: 'open', unrecorded: 'open' };
  for (const [id, state] of Object.entries(states)) {
    await coordinator.start(order, id);
    await until(`${id} has stopped`, async () => stopped.has(id) && (await store.get(id)).state === state);
  }
  await debit.run(contextOf('unknown', 'debit')); // the store has no such transaction
  const branches = namesOf(await bank.prepared());
  same(branches.length, 13, 'the number of prepared branches');
  return { committing, branches };
}

async function checkBranches({ database, listPrepared }, { committing, branches }) {
  const { store, bank, shop, sql } = await open(database);
  same(namesOf(await bank.prepared()), branches, 'the prepared branches');

  // With both ages at zero, the result does not depend on the age of the data.
  const recovered = await bank.recover({ store, olderThanMs: 0, orphanAfterMs: 0 });
  const outcomes = { [committing]: 'committed', aborting: 'rolled-back', unknown: 'rolled-back' };
  same(
    recovered.map(({ coordinator, transaction, branch, state }) => [coordinator, transaction, branch, state]).sort(),
    branches
      .map((names) => [...names, names[0] === BANK.coordinator ? (outcomes[names[1]] ?? 'open') : 'orphan'])
      .sort(),
    'the results of recovery',
  );

  const unwanted = () => Promise.reject(new FinalError('a prepared branch ran again'));
  const [debit, reserve] = [bank, shop].map((xa) => xa.branch(unwanted));
  await assert.rejects(reserve.run(contextOf('unrecorded', 'reserve')), { code: 'branch-prepared' });
  const { coordinator, order } = startCoordinator(store, { debit, reserve, approve: refuse });
  const ended = { [committing]: 'committed', aborting: 'aborted', open: 'aborted', unrecorded: 'aborted' };
  for (const [id, state] of Object.entries(ended))
    await until(`${id} is ${state}`, async () => (await store.get(id)).state === state);
  same(await coordinator.run(order, committing), [1, 1, 1], 'the result of the committed saga');
  for (const [id, step] of [
    ['aborting', 'approve'],
    ['open', 'approve'],
    ['unrecorded', 'reserve'],
  ])
    await assert.rejects(coordinator.run(order, id), { code: 'transaction-aborted', step });
  await coordinator.close();

  same(await listPrepared(), [], 'the transactions that the server still has prepared');
  same(
    (await sql('SELECT saga, step FROM bookings')).map(({ saga, step }) => [saga, step]).sort(),
    branches
      .filter(([, id]) => id === committing)
      .map(([, , step]) => ['committing', step])
      .sort(),
    'the committed rows',
  );
}

/** Commits each prepared transaction, because only then can its rows be read. */
async function extractPrepared(engine) {
  const readRows = async () => new Set((await Promise.all(WRITTEN.map(engine.insertsOf))).flat());
  const prepared = [];
  for (const { id, locks = [] } of await engine.listPrepared()) {
    const before = await readRows();
    await engine.commit(id);
    const writes = (await readRows()).difference(before);
    same(writes.size, WRITTEN.length, `the number of rows that ${id} wrote`);
    prepared.push({ id, statements: [...locks, ...writes] });
  }
  return prepared;
}

/**
 * Defines `make` and `check` for one server.
 *
 * @param start - as for `storedIn`. The engine also has a `database`, the `maxIdLength` of a saga with the step
 *   `DEBIT`, and functions that bypass quorate: `listPrepared()`, which returns each `id` with any statements for its
 *   `locks`, `commit(id)`, `prepare(transactions)` and `insertsOf(table)`.
 * @param shortenedId - the pattern of an id that quorate had to shorten
 */
export function xaIn(start, shortenedId) {
  return {
    async make(folder) {
      const engine = await start();
      const expected = await makeBranches(engine);
      await engine.dump(folder);
      const prepared = JSON.stringify(await extractPrepared(engine), null, 1);
      assert.match(prepared, shortenedId);
      writeFileSync(join(folder, 'prepared.json'), `${prepared}\n`);
      return expected;
    },
    async check(folder, expected) {
      const engine = await start();
      await engine.load(folder);
      await engine.prepare(JSON.parse(readFileSync(join(folder, 'prepared.json'), 'utf8')));
      await checkBranches(engine, expected);
    },
  };
}
