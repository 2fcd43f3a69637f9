import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'libsql';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.js';
import * as current from '../../../src/entries/transaction.js';
import { releaseForTests } from '../../support/released-package.js';
import { Scene } from './coordinator/scene.js';

type Version = 'released' | 'current';
const ORDERS: [Version, Version][] = [
  ['released', 'current'],
  ['current', 'released'],
];

const importReleased = releaseForTests('8ede0d96');
const packages = { current, released: current };
beforeAll(async () => {
  const released = await importReleased<typeof current>('./transaction');
  packages.released = { ...released, BranchFence: Reflect.get(released, 'Fence') };
});

let folder: string;
beforeAll(() => void (folder = mkdtempSync(join(tmpdir(), 'quorate-databases-'))));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

let scene: Scene;
let databases: Record<Version, current.Database>;
beforeEach(() => {
  scene = new Scene();
  const file = join(mkdtempSync(join(folder, 'data-')), 'test.db');
  const handles: { close(): unknown }[] = [];
  const open = (version: Version) => {
    const handle = new Sqlite(file);
    handle.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF');
    handles.push(handle);
    return packages[version].sqliteDatabase(handle, { clock: scene.clock });
  };
  databases = { released: open('released'), current: open('current') };
  return () => handles.forEach((handle) => handle.close());
});

async function runUntil(isReached: () => boolean): Promise<void> {
  for (let seconds = 0; seconds < 3600 && !isReached(); seconds++) await scene.clock.run(1000);
}

describe('coordinators running alongside release 8ede0d96', () => {
  let seed = 1;
  let hanging: number;
  beforeEach(() => void (hanging = 0));

  /**
   * Opens a coordinator whose saga has the named steps. A `db` step runs in the database, and `tcc` is a reservation.
   * `hang`, `refuse` and `pass` select the behaviour of the `ship` step.
   */
  async function open(version: Version, names: string) {
    const { BranchFence, FinalError, inDatabase, openCoordinator, saga, TransactionTable } = packages[version];
    const [store, fence] = [new TransactionTable(databases[version]), new BranchFence(databases[version])];
    await scene.settle(store.createTables().then(() => fence.createTable()));
    const branchOf = (name: string): current.Branch<unknown> => {
      if (name === 'hang') return { run: () => new Promise(() => void hanging++), cancel() {} };
      if (name === 'refuse') return { run: () => Promise.reject(new FinalError('no')), cancel() {} };
      if (name === 'pass') return { run: () => name, cancel() {} };
      const work = { run: scene.logAction(name), cancel: scene.logAction(`cancel ${name}`) };
      if (name.startsWith('db')) return inDatabase(fence, work);
      return name === 'tcc' ? { ...work, confirm: scene.logAction('confirm tcc') } : work;
    };
    const order = saga('order', async (step) => {
      const results = [];
      for (const name of names.split(' '))
        results.push(await step(name.replace(/hang|refuse|pass/, 'ship'), branchOf(name)));
      return results.join(' ');
    });
    const { clock } = scene;
    const onProblem = ({ message }: { readonly message: string }) => void scene.problems.push(message);
    // The database counts leases in real time.
    const options = {
      store,
      transactions: [order],
      clock,
      random: seededRandom(seed++),
      leaseMs: 3_600_000,
      onProblem,
    };
    const coordinator = openCoordinator(options);
    const close = () => scene.settle(coordinator.close());
    return {
      close,
      operator: coordinator.operator,
      start: () => scene.settle(coordinator.start(order, 't1')).then(() => runUntil(() => hanging > 0)),
      end: () =>
        scene
          .settle(coordinator.result('t1'))
          .catch((error: { code: string }) => error.code)
          .finally(close),
    };
  }

  async function leaveOpen(names: string): Promise<current.TransactionOperator> {
    const released = await open('released', `${names} hang`);
    await released.start();
    await released.close();
    return released.operator;
  }

  describe.each(ORDERS)('from %s to %s and back', (one, other) => {
    it.each([
      ['pass', 'db1 tcc call db2 pass', ['confirm tcc']],
      ['refuse', 'transaction-aborted', ['cancel db2', 'cancel call', 'cancel tcc', 'cancel db1']],
    ])('each step runs once and is confirmed or cancelled once (last step: %s)', async (last, end, finished) => {
      const first = await open(one, 'db1 tcc hang');
      await first.start();
      const second = await open(other, 'db1 tcc call db2 hang');
      await second.start();
      expect(scene.log).toEqual(['db1', 'tcc']);
      await first.close();
      await runUntil(() => hanging > 1);
      expect(scene.log).toEqual(['db1', 'tcc', 'call', 'db2']);
      const third = await open(one, `db1 tcc call db2 ${last}`);
      await second.close();
      expect(await third.end()).toBe(end);
      expect(scene.log.slice(4)).toEqual(finished);
      expect(scene.problems).toEqual([]);
    });
  });

  it.each(['call db1 db2', 'db2', 'db3 db2'])(
    'an abort needs attention if a completed step was removed from the code (new steps: %s)',
    async (names) => {
      const operator = await leaveOpen('db1 db2');
      await scene.settle(operator.abort('t1'));
      expect(await (await open('current', `${names} pass`)).end()).toBe('needs-attention');
      expect(scene.problems.join()).toContain('db1 was done');
      await scene.settle(operator.retry('t1'));
      expect(await (await open('current', 'db1 db2 pass')).end()).toBe('transaction-aborted');
      expect(scene.log.filter((line) => line.startsWith('cancel db')).sort()).toEqual(['cancel db1', 'cancel db2']);
    },
  );

  it.each(['db1', 'tcc', 'call'])('a commit reports the removed step %s', async (name) => {
    await leaveOpen(`${name} db2`);
    expect(await (await open('current', 'db2 pass')).end()).toBe('db2 pass');
    expect(scene.problems).toEqual([expect.stringContaining(`committed with ${name},`)]);
  });
});

describe('relays running alongside release 8ede0d96', () => {
  it.each(ORDERS)(
    'each message is sent once and in order during a switch from %s to %s and back',
    async (one, other) => {
      const outboxOf = (version: Version) => new packages[version].Outbox(databases[version]);
      await scene.settle(outboxOf(one).createTable());
      const sent: number[][] = Array.from({ length: 15 }, () => []);
      const relay = (version: Version) =>
        outboxOf(version).relay(({ key, body }) => void sent[Number(key)]!.push(body as number), { ttlMs: 600_000 });
      const sendRound = async (body: number) => {
        for (const key of sent.keys()) {
          const version = (key + body) % 2 === 0 ? one : other;
          const add = (query: current.Query) => outboxOf(version).add(query, { key: `${key}`, body });
          await scene.settle(databases[version].transaction(add));
        }
        await runUntil(() => sent.every((bodies) => bodies.includes(body)));
      };
      const first = relay(one);
      await sendRound(0);
      const second = relay(other);
      await scene.clock.run(600_000); // let the relays split the keys
      await sendRound(1);
      await scene.settle(first.close());
      await sendRound(2);
      await scene.settle(second.close());
      const third = relay(one);
      await sendRound(3);
      await scene.settle(third.close());
      expect(sent).toEqual(sent.map(() => [0, 1, 2, 3]));
    },
  );
});
