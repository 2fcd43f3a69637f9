import { expect } from 'vitest';
import {
  Tasks,
  unavailableError,
  type CoordinationStore,
  type Task,
  type TasksOptions,
} from '../../../../src/entries/coordination.ts';
import { seededRandom } from '../../../../src/entries/core.ts';
import { seedsFor } from '../../../support/budget.ts';
import { Owners } from '../owners.ts';
import { SimulatedProcess } from '../simulated-process.ts';

export const open = (store: CoordinationStore, options: TasksOptions = {}): Tasks =>
  new Tasks(store, 'jobs', { ttlMs: 1000, random: seededRandom(1), ...options });

type Handler = (task: Task) => unknown;

/** Starts a worker, and returns a function that stops it. */
export function work(
  store: CoordinationStore,
  handler: Handler,
  options: TasksOptions & { concurrency?: number } = {},
) {
  const controller = new AbortController();
  const { concurrency = 1, ...others } = options;
  const working = open(store, others).work(handler, { concurrency, signal: controller.signal });
  working.catch(() => {});
  return async (): Promise<void> => {
    controller.abort(new Error('the worker is to stop'));
    await working;
  };
}

export const forever = (): Promise<never> => new Promise(() => {});

/** Opens a store that randomly loses requests and responses. `die` simulates a crash of its process. */
function openLossy(owners: Owners, random: () => number, hasGuards: boolean) {
  const process = new SimulatedProcess(owners.clock);
  const { caps } = owners.open();
  let isDead = false;
  const store = owners.openIntercepted(
    async (call) => {
      const luck = random();
      if (isDead) return forever();
      if (luck < 0.05) throw unavailableError('memory', 'the request was lost');
      const result = await call();
      if (isDead) return forever();
      if (luck < 0.1) throw unavailableError('memory', 'the answer was lost');
      return result;
    },
    undefined,
    { clock: process, caps: { ...caps, guards: hasGuards } },
  );
  const die = (): void => {
    isDead = true;
    process.pause();
  };
  return { store, die };
}

const addParts = async (task: Task): Promise<unknown> => {
  if (task.input === 'part') return 1;
  const parts = await task.gather();
  return parts === null ? task.split(Array.from({ length: 5 }, () => 'part')) : parts.length;
};

export async function checkDyingWorkers(hasGuards: boolean): Promise<void> {
  for (const seed of seedsFor(1, 30)) {
    const owners = new Owners();
    const random = seededRandom(seed);
    const start = (): (() => void) => {
      const { store, die } = openLossy(owners, random, hasGuards);
      work(store, addParts, { concurrency: 3, maxAttempts: 100, random, retryMs: 10, keepMs: 100_000 });
      return die;
    };
    const workers = [start(), start(), start()];
    const ids = Array.from({ length: 10 }, (_, id) => `${id}`);
    const adder = open(openLossy(owners, random, hasGuards).store);
    const adding = Promise.all(ids.map((id) => adder.add(id, 'whole')));
    for (let death = 0; death < 20; death++) {
      await owners.run(50 + random() * 100);
      workers[death % 3]!();
      workers[death % 3] = start();
    }
    await owners.settled(adding);
    await owners.run(20_000);
    const tasks = open(owners.open());
    const results = await Promise.all(ids.map(async (id) => (await tasks.get(id))?.result));
    expect([seed, results]).toEqual([seed, ids.map(() => 5)]);
    await owners.run(300_000, 500);
    const left = (await owners.open().list('tasks/')).entries.map(({ key }) => key);
    expect([seed, left.filter((key) => !/bell|workers/.test(key))]).toEqual([seed, []]);
  }
}
