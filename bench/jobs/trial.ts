// The process that adds and works for one contender.
import { setTimeout } from 'node:timers/promises';
import { answer } from '../child.js';
import { median } from '../harness.js';
import { AT_ONCE, CONTENDERS, type Contender } from './contenders.js';

export interface Trial {
  readonly name: keyof typeof CONTENDERS;
  readonly url: string;
  readonly seconds: number;
}

/** Jobs a second, and milliseconds. */
export type Figures = Readonly<Record<'adds' | 'bulkAdds' | 'done' | 'addToDone' | 'idleMs', number>>;

const BULK = 1000;

let contender: Contender | undefined;
/** Of the last trial: it says how large a backlog lasts long enough. */
let donePerSecond = 0;
/** The jobs that were added and not handled. */
let open = 0;
let onEmpty = (): void => {};

function handler(): void {
  if (--open === 0) onEmpty();
}

const untilEmpty = (): Promise<void> => new Promise((resolve) => (open === 0 ? resolve() : (onEmpty = resolve)));

/** @param action - says how many jobs it had */
async function perSecond(action: () => Promise<number>): Promise<number> {
  const start = performance.now();
  return ((await action()) * 1000) / (performance.now() - start);
}

async function addFor(queue: Contender, seconds: number): Promise<number> {
  const end = performance.now() + seconds * 1000;
  let count = 0;
  const caller = async (): Promise<void> => {
    do {
      [count, open] = [count + 1, open + 1];
      await queue.add();
    } while (performance.now() < end);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, caller));
  return count;
}

async function addInBulk(queue: Contender, atLeast: number): Promise<number> {
  let count = 0;
  for (; count < atLeast; count += BULK) await queue.addMany(BULK);
  open += count;
  return count;
}

async function idleMsOf(queue: Contender, seconds: number): Promise<number> {
  const stop = await queue.work(handler, true);
  const waits: number[] = [];
  await setTimeout(50); // until it listens
  for (const end = performance.now() + seconds * 1000; waits.length === 0 || performance.now() < end;) {
    await setTimeout(10 + 10 * Math.random());
    open++;
    const start = performance.now();
    await Promise.all([untilEmpty().then(() => waits.push(performance.now() - start)), queue.add()]);
  }
  await stop();
  return median(waits);
}

answer(async ({ name, url, seconds }: Trial): Promise<Figures> => {
  const queue = (contender ??= await CONTENDERS[name](url));
  const adds = await perSecond(() => addFor(queue, seconds / 2));
  const bulkAdds = await perSecond(() => addInBulk(queue, Math.max(2 * BULK, donePerSecond * seconds - open)));
  const backlog = open;
  let firstAt: number | undefined; // the start of a worker does not count
  const stop = await queue.work(() => ((firstAt ??= performance.now()), handler()), false);
  await untilEmpty();
  donePerSecond = (backlog * 1000) / (performance.now() - firstAt!);
  // By default long enough for our worker to remove the finished jobs, as it does once a second.
  const addToDone = await perSecond(() => addFor(queue, 1.5 * seconds).then((count) => untilEmpty().then(() => count)));
  await stop();
  return { adds, bulkAdds, done: donePerSecond, addToDone, idleMs: await idleMsOf(queue, seconds / 2) };
});
