import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import {
  FinalError,
  saga,
  type Branch,
  type Step,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';
import { asBuiltIn } from '../../../../src/services/transaction/branch.ts';
import { MAX_CONCURRENT_CONFIRMS } from '../../../../src/services/transaction/coordinator/finish.ts';
import { dyingStore, Scene } from './scene.ts';
import { beforeEach, expect, it } from 'vitest';

let scene: Scene;
beforeEach(() => {
  scene = new Scene();
});

const timing = { leaseMs: 400, pollMs: 50 };

/** A branch that logs its calls. Each confirm takes 10 ms. */
const plainBranch = (): Branch<unknown> => ({
  run: ({ branch }) => scene.logAction(`run ${branch}`)(),
  confirm: ({ branch }) => (
    scene.logAction(`confirm ${branch} at ${scene.clock.now()}`)(),
    sleepInBackground(scene.clock, 10)
  ),
  cancel: ({ branch }) => scene.logAction(`cancel ${branch}`)(),
});

function preparedBranch(): Branch<unknown> {
  const branch = plainBranch();
  return asBuiltIn(branch, 'XA');
}

/** Wraps the store so that each update is applied and logged 10 ms after the call. */
function slowStore(): TransactionStore {
  const update: TransactionStore['update'] = async (id, token, change) => {
    await sleepInBackground(scene.clock, 10);
    const { state = [], steps = [] } = change;
    scene.log.push(['store', state, steps.map(({ name }) => name)].flat().join(' '));
    return scene.store.update(id, token, change);
  };
  return { ...dyingStore(scene.store, Infinity), update };
}

async function run(steps: (step: Step) => Promise<unknown>, store = scene.store): Promise<void> {
  const kind = saga('test', steps);
  const coordinator = scene.open([kind], { store });
  await scene.settle(coordinator.run(kind, 't1')).finally(() => scene.settle(coordinator.close()));
}

const inSequence = (branches: readonly Branch<unknown>[]) => async (step: Step) => {
  for (const [i, branch] of branches.entries()) await step(`${i}`, branch);
};

/** The time of each confirm, relative to the first. */
function confirmations(): number[] {
  const times = scene.log.filter((line) => line.startsWith('confirm')).map((line) => Number(line.split(' at ')[1]));
  return times.map((time) => time - times[0]!);
}

it("a saga stores a prepared branch's result before starting the next step", async () => {
  await run(inSequence([preparedBranch(), preparedBranch()]), slowStore());
  expect(scene.log.slice(0, 5)).toEqual([
    'store open ~begin 0',
    'run 0',
    'store open 0 ~begin 1',
    'run 1',
    'store committing 1',
  ]);
});

it("a saga stores a prepared branch's result immediately while another step is in flight", async () => {
  const slow = () => sleepInBackground(scene.clock, 1000).then(scene.logAction('slow ends'));
  await run((step) => Promise.all([step('fast', preparedBranch()), step('slow', slow)]), slowStore());
  expect(scene.log.slice(1, 4)).toEqual(['run fast', 'store open fast', 'slow ends']);
});

it("after the pivot, a prepared branch's result is stored before the branch is confirmed", async () => {
  await run(async (step) => {
    await step('pay', () => null, { pivot: true });
    await step('last', preparedBranch());
  }, slowStore());
  expect(scene.log.slice(1, 4)).toEqual(['store committing pay ~begin last', 'run last', 'store last']);
});

it.each([
  ['result', preparedBranch],
  ['error', () => ({ run: () => Promise.reject(new FinalError('no')) })],
])("a saga starts no parallel step until the previous step's %s is stored", async (_, first) => {
  await run(async (step) => {
    await step('first', first()).catch(() => {});
    await Promise.all([step('a', scene.logAction('a')), step('b', scene.logAction('b'))]);
  }, slowStore());
  const lines = ['store open first ~begin a ~begin b', 'a', 'b'];
  expect(scene.log.filter((line) => lines.includes(line))).toEqual(lines);
});

it('a coordinator confirms adjacent prepared branches concurrently, and other branches in order', async () => {
  await run(inSequence([preparedBranch(), preparedBranch(), plainBranch(), plainBranch(), preparedBranch()]));
  expect(confirmations()).toEqual([0, 0, 10, 20, 30]);
});

it('a coordinator confirms at most MAX_CONCURRENT_CONFIRMS branches at once', async () => {
  await run(inSequence(Array.from({ length: MAX_CONCURRENT_CONFIRMS + 1 }, preparedBranch)));
  expect(confirmations()).toEqual([...Array<number>(MAX_CONCURRENT_CONFIRMS).fill(0), 10]);
});

it('`result` returns the value stored with the commit decision when the final write was lost', async () => {
  let runs = 0;
  const kind = saga('test', async (step: Step) => (await step('only', preparedBranch()), ++runs));
  const first = scene.open([kind], { ...timing, store: dyingStore(scene.store, 3, true) });
  await scene.settle(first.start(kind, 't1'));
  const second = scene.open([kind], timing);
  expect([await scene.settle(second.result('t1')), runs]).toEqual([1, 2]);
});
