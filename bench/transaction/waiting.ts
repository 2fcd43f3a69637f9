import { setTimeout } from 'node:timers/promises';
import { openCoordinator, saga, TransactionTable, type Database } from 'quorate/transaction';
import type { DatabaseHost } from '../../test/services/transaction/databases.ts';
import type { MeasuredCase, Unit } from '../harness.ts';
import { liveMemory } from '../memory.ts';
import { openCountingDatabase } from './counting.ts';
import { measureRate, threeSteps } from './three-steps.ts';

const DAY_MS = 86_400_000;
const SAMPLES = 21;

/** A transaction table full of waiting sagas. */
class Orders {
  readonly store: TransactionTable;
  #count = 0;
  #onShipped = (): void => {};
  readonly #order = saga('order', async (step) => {
    await step.event('paid', { timeoutMs: DAY_MS });
    await step('ship', () => this.#onShipped());
  });

  constructor(database: Database, table: string) {
    this.store = new TransactionTable(database, { table });
  }

  /** Adds rows that are due tomorrow, like the rows of waiting sagas. */
  async fill(length: number): Promise<void> {
    await this.store.createTables();
    const create = () =>
      this.store.create({ id: `order-${++this.#count}`, name: 'order', input: '{}', dueInMs: DAY_MS });
    while (this.#count < length) await Promise.all(Array.from({ length: 1000 }, create));
  }

  #open() {
    const coordinator = openCoordinator({ store: this.store });
    coordinator.work([this.#order, threeSteps]);
    return coordinator;
  }

  async rate(seconds: number): Promise<number> {
    await using coordinator = this.#open();
    return await measureRate((id) => coordinator.run(threeSteps, id), seconds);
  }

  /** Returns the increase of a metric during a coordinator's first half second. */
  async growthWhileIdle(read: () => number): Promise<number> {
    const before = read();
    await using _coordinator = this.#open();
    await setTimeout(500);
    return read() - before;
  }

  /** Returns the duration of one cycle of an idle coordinator's store calls. */
  idleMs(): Promise<number> {
    return medianOf(async () => {
      const began = performance.now();
      await this.store.claim({ owner: 'idle', names: ['order'], leaseMs: 1000, limit: 200 });
      await this.store.clean(DAY_MS);
      await this.store.overdueNames(1000);
      return performance.now() - began;
    });
  }

  async wakeMs(): Promise<number> {
    await using coordinator = this.#open();
    return await medianOf(async () => {
      const id = `order-${++this.#count}`;
      await coordinator.start(this.#order, id);
      while (coordinator.status().running > 0) await setTimeout(1);
      const shipped = new Promise<number>((resolve) => (this.#onShipped = () => resolve(performance.now())));
      const began = performance.now();
      await coordinator.send(id, 'paid', 1);
      return (await shipped) - began;
    });
  }
}

async function medianOf(measure: () => Promise<number>): Promise<number> {
  const samples: number[] = [];
  while (samples.length < SAMPLES) samples.push(await measure());
  return samples.sort((a, b) => a - b)[SAMPLES >> 1]!;
}

/** Cases for a coordinator's idle cost and speed while `waiting` sagas are suspended. */
export async function waitingCases(host: DatabaseHost, waiting: number): Promise<MeasuredCase[]> {
  const { database, counts } = openCountingDatabase(host);
  const orders = new Orders(database, `waiting_${waiting}`);
  await orders.fill(waiting);
  const figures: [string, Unit, MeasuredCase['measure']][] = [
    ['statements of an idle coordinator', 'ratio', () => orders.growthWhileIdle(() => counts.statements)],
    ['memory of an idle coordinator', 'bytes', () => orders.growthWhileIdle(() => liveMemory().heapUsed)],
    ['an idle poll with housekeeping', 'ms', () => orders.idleMs()],
    ['new sagas of three steps', 'ops/s', (seconds) => orders.rate(seconds)],
    ['from send to the next step', 'ms', () => orders.wakeMs()],
  ];
  return figures.map(([what, unit, measure]) => ({ name: `${host.dialect}: ${waiting} wait, ${what}`, unit, measure }));
}
