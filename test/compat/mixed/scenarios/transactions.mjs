// Runs a release and the new version in one process, on one SQLite file and a virtual clock. They hand sagas to each
// other, undo each other's AT branches, and share the keys of an outbox.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { temporaryFolder } from '../../lib/environment.mjs';

const PATHS = ['sql', 'testing', 'transaction'];
/** The database counts leases in real time, so none of this length ends during a check. */
const LEASE_MS = 600_000;

async function load(folder) {
  const require = createRequire(join(resolve(folder), 'x.js'));
  const modules = PATHS.map((path) => import(pathToFileURL(require.resolve(`quorate/${path}`))));
  return Object.assign({}, ...(await Promise.all(modules)));
}

const [old, next] = await Promise.all(process.argv.slice(2, 4).map(load));
const clock = new next.VirtualClock();

async function runUntil(what, isReached) {
  for (let ms = 0; !isReached(); ms += 100) {
    assert.ok(ms < 3_600_000, what);
    await clock.run(100);
  }
}

async function settle(promise) {
  let isSettled = false;
  void Promise.allSettled([promise]).then(() => (isSettled = true));
  await runUntil('the call ends', () => isSettled);
  return promise;
}

/** Opens a file, and returns the version's exports together with its `database`. */
function connect(quorate, file) {
  const handle = new DatabaseSync(file);
  handle.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF');
  return { ...quorate, database: quorate.sqliteDatabase(handle, { clock }), [Symbol.dispose]: () => handle.close() };
}

/** A saga moves to the other version and back. Each step runs once, and is confirmed or cancelled once. */
async function checkSaga(one, other, isRefused) {
  const [log, problems] = [[], []];
  const logged = (action) => () => (log.push(action), action);
  const work = (name) => ({ run: logged(name), cancel: logged(`cancel ${name}`) });
  const id = isRefused ? 'refused' : 'shipped';
  let hanging = 0;

  /** Opens a coordinator whose saga stops before the step `hangsAt`. */
  async function open(quorate, hangsAt) {
    const store = new quorate.TransactionTable(quorate.database);
    const fence = new quorate.BranchFence(quorate.database);
    await settle(store.createTables().then(() => fence.createTable()));
    const hang = { run: () => new Promise(() => void hanging++), cancel() {} };
    const branches = {
      debit: quorate.inDatabase(fence, work('debit')),
      reserve: { ...work('reserve'), confirm: logged('confirm reserve') },
      call: work('call'),
      credit: quorate.inDatabase(fence, work('credit')),
      ship: { run: () => (isRefused ? Promise.reject(new quorate.FinalError('no')) : 'ship'), cancel() {} },
    };
    const order = quorate.saga('order', async (step) => {
      const results = [];
      for (const [name, branch] of Object.entries(branches))
        results.push(await step(name, name === hangsAt ? hang : branch));
      return results;
    });
    const onProblem = ({ message }) => void problems.push(message);
    const coordinator = quorate.openCoordinator({ store, clock, leaseMs: LEASE_MS, onProblem });
    coordinator.work([order]);
    await settle(coordinator.start(order, id));
    return coordinator;
  }

  const first = await open(one, 'call');
  await runUntil('the first coordinator reaches its last step', () => hanging === 1);
  const second = await open(other, 'ship');
  await clock.run(10_000);
  assert.deepEqual(log, ['debit', 'reserve'], 'the other version respects the claim');
  await settle(first.close());
  await runUntil('the other version continues the saga', () => hanging === 2);
  const third = await open(one);
  await settle(second.close());
  const end = await settle(third.result(id)).catch(({ code }) => code);
  await settle(third.close());
  const steps = ['debit', 'reserve', 'call', 'credit'];
  assert.deepEqual(end, isRefused ? 'transaction-aborted' : [...steps, 'ship']);
  const finished = isRefused ? steps.toReversed().map((name) => `cancel ${name}`) : ['confirm reserve'];
  assert.deepEqual(log, [...steps, ...finished]);
  assert.deepEqual(problems, []);
}

/** Each version undoes the AT branches of the other, with the triggers of either, and across an `install`. */
async function checkAtBranches(one, other) {
  const sql = (text) => settle(one.database.connection((query) => query(text)));
  const names = async () => (await sql('SELECT name FROM stock ORDER BY id')).map(({ name }) => name);
  const [a, b] = [one, other].map(({ AtBranches, database }) => new AtBranches(database));
  let count = 0;

  /** Leaves a branch open, and returns a function that cancels it. */
  async function change(at, id) {
    const context = { transaction: `t${++count}`, branch: 'rows', signal: new AbortController().signal };
    const branch = at.branch(async (query) => {
      await query(`UPDATE stock SET name = 'x' WHERE id = ${id}`);
      await query(`DELETE FROM stock WHERE id = ${id}`);
    });
    await settle(branch.run(context));
    return (by) => settle(by.branch(() => {}).cancel(context));
  }

  await sql('CREATE TABLE stock (id int PRIMARY KEY, name varchar(9))');
  await sql("INSERT INTO stock VALUES (1, 'a'), (2, 'b')");
  await settle(a.install('stock'));
  for (const installer of [b, a]) {
    const [cancelFirst, cancelSecond] = [await change(a, 1), await change(b, 2)];
    await settle(installer.install('stock'));
    await assert.rejects(sql("INSERT INTO stock VALUES (1, 'z')"), 'the row stays locked');
    await cancelFirst(b);
    await cancelSecond(a);
    assert.deepEqual(await names(), ['a', 'b']);
  }
  await sql("UPDATE stock SET name = 'y'"); // fails if a lock is left
  await settle(b.uninstall('stock'));
  await sql("INSERT INTO stock VALUES (3, 'c')");
  assert.deepEqual(await names(), ['y', 'y', 'c']);
}

/** The relays switch to the other version and back. Each message is sent once, in the order of its key. */
async function checkRelays(...versions) {
  const outboxes = versions.map(({ Outbox, database }) => new Outbox(database));
  for (const outbox of outboxes) await settle(outbox.createTable());
  const sent = Array.from({ length: 15 }, () => []);
  const senders = new Set();
  function relay(side) {
    async function send({ key, body }) {
      // Outlasts a poll, so that a second owner of the key would send the message too.
      await new Promise((done) => clock.after(2000, done));
      senders.add(side);
      sent[Number(key)].push(body);
    }
    return outboxes[side].relay(send, { ttlMs: LEASE_MS });
  }
  async function sendRound(body) {
    senders.clear();
    for (const key of sent.keys()) {
      const side = (key + body) % 2;
      await settle(versions[side].database.transaction((query) => outboxes[side].add(query, { key: `${key}`, body })));
    }
    await runUntil('all messages are sent', () => sent.every((bodies) => bodies.includes(body)));
  }

  const first = relay(0);
  await sendRound(0);
  const second = relay(1);
  await clock.run(LEASE_MS);
  await sendRound(1);
  assert.equal(senders.size, 2, 'the relays divide the keys');
  await settle(first.close());
  await sendRound(2);
  await settle(second.close());
  const third = relay(0);
  await sendRound(3);
  await settle(third.close());
  for (const bodies of sent) assert.deepEqual(bodies, [0, 1, 2, 3]);
}

for (const versions of [
  [old, next],
  [next, old],
]) {
  const file = join(temporaryFolder(), 'shop.db');
  using one = connect(versions[0], file);
  using other = connect(versions[1], file);
  for (const isRefused of [false, true]) await checkSaga(one, other, isRefused);
  await checkAtBranches(one, other);
  await checkRelays(one, other);
}
console.log('sagas, AT branches and outbox relays move between the versions in both directions');
