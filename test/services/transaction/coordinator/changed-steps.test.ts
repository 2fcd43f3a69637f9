import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, it } from 'vitest';
import {
  BranchFence,
  FinalError,
  inDatabase,
  saga,
  sqliteDatabase,
  type Branch,
} from '../../../../src/entries/transaction.ts';
import { asBuiltIn } from '../../../../src/services/transaction/branch.ts';
import { Scene } from './scene.ts';

const KINDS = ['own', 'prepared', 'database'] as const;
type Kind = (typeof KINDS)[number] | 'other fence';
const CHANGES = KINDS.flatMap((from) => KINDS.filter((to) => to !== from).map((to): [Kind, Kind] => [from, to]));

let scene: Scene;
let branches: Record<Kind, Branch<unknown>>;
let isDown: boolean;
beforeEach(async () => {
  scene = new Scene();
  isDown = false;
  const handle = new DatabaseSync(':memory:');
  const database = sqliteDatabase(handle, { clock: scene.clock });
  const [fence, other] = [new BranchFence(database), new BranchFence(database, { table: 'other' })];
  await scene.settle(Promise.all([fence.createTable(), other.createTable()]));
  const work = (kind: Kind) => ({
    run: () => (isDown ? failTemporarily() : scene.logAction(`run ${kind}`)()),
    cancel: scene.logAction(`cancel ${kind}`),
  });
  branches = {
    own: work('own'),
    prepared: { ...work('prepared'), confirm: scene.logAction('confirm prepared') },
    database: inDatabase(fence, work('database')),
    'other fence': inDatabase(other, work('other fence')),
  };
  asBuiltIn(branches.prepared, 'XA');
  return () => handle.close();
});

const failTemporarily = () => Promise.reject(new Error('away'));
const refuse = () => Promise.reject(new FinalError('no'));

/** Runs the transaction in a new process until it ends or needs attention. */
async function deploy(kind: Kind, ship: () => unknown): Promise<unknown> {
  const order = saga(
    'order',
    async (step) => {
      await step('debit', branches[kind]);
      return step('ship', ship, { undo() {} });
    },
    { attentionAfter: 2 },
  );
  const coordinator = scene.open([order]);
  const end = await scene.settle(coordinator.run(order, 't1')).catch((error: { code: string }) => error.code);
  await scene.settle(coordinator.close());
  return end;
}

it.each<[Kind, Kind]>([...CHANGES, ['database', 'other fence']])(
  'a saga cannot undo a step whose kind changed from %s to %s until the old code is restored',
  async (from, to) => {
    await deploy(from, failTemporarily);
    expect(await deploy(to, refuse)).toBe('needs-attention');
    expect(await deploy(from, refuse)).toBe('transaction-aborted');
    expect(scene.log).toEqual([`run ${from}`, `cancel ${from}`]);
  },
);

it.each(CHANGES.filter(([from]) => from !== 'prepared'))(
  'a step that started as kind %s is not rerun as kind %s',
  async (from, to) => {
    isDown = true;
    await deploy(from, failTemporarily);
    isDown = false;
    expect(await deploy(to, () => 'sent')).toBe('needs-attention');
    expect(scene.log).toEqual([]);
    expect(await deploy(from, () => 'sent')).toBe('sent');
  },
);

it.each(CHANGES)(
  'a saga commits after a finished step changes kind from %s to %s, unless the step was prepared',
  async (from, to) => {
    await deploy(from, failTemporarily);
    expect(await deploy(to, () => 'sent')).toBe(from === 'prepared' ? 'needs-attention' : 'sent');
    expect(scene.log).toEqual([`run ${from}`]);
  },
);
