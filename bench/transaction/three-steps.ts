import { DBOS } from '@dbos-inc/dbos-sdk';
import { openCoordinator, saga, TransactionTable } from 'quorate/transaction';
import type { DatabaseHost } from '../../test/services/transaction/databases.ts';
import type { MeasuredCase } from '../harness.ts';
import { peer } from '../peers.ts';
import { openCountingDatabase } from './counting.ts';

const STEPS = ['reserve', 'charge', 'ship'];
const CONCURRENCY = 64;

const work = (): Promise<number> => Promise.resolve(1);

export const threeSteps = saga('three steps', async (step) => {
  for (const name of STEPS) await step(name, work, { undo: work });
});

let runs = 0;

/** Returns runs per second with closed-loop callers. */
export async function measureRate(run: (id: string) => Promise<unknown>, seconds: number): Promise<number> {
  const before = runs;
  const began = performance.now();
  const call = async (): Promise<void> => {
    while (performance.now() < began + seconds * 1000) await run(`run-${++runs}`);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, call));
  return ((runs - before) * 1000) / (performance.now() - began);
}

/** Compares sagas of three empty steps with DBOS workflows on the same PostgreSQL. Both use a pool of 8 connections. */
export async function threeStepCases(host: DatabaseHost): Promise<MeasuredCase[]> {
  const { database, counts } = openCountingDatabase(host);
  const store = new TransactionTable(database, { table: 'three_steps' });
  await store.createTables();
  const ours = async (seconds: number): Promise<number> => {
    await using coordinator = openCoordinator({ store });
    coordinator.work([threeSteps]);
    return await measureRate((id) => coordinator.run(threeSteps, id), seconds);
  };
  const name = `postgres: three steps, ${CONCURRENCY} at a time`;
  const forEachSaga = (what: keyof typeof counts): MeasuredCase => ({
    name: `${name}, ${what} for each saga`,
    unit: 'ratio',
    async measure(seconds) {
      const before = runs;
      counts[what] = 0;
      await ours(seconds);
      return counts[what] / (runs - before);
    },
  });
  return [
    { name, unit: 'ops/s', measure: ours },
    {
      name,
      peer: peer('@dbos-inc/dbos-sdk'),
      unit: 'ops/s',
      measure: (seconds) => measureDbosRate(host.address, seconds),
    },
    forEachSaga('statements'),
    forEachSaga('commits'),
  ];
}

const workflow = DBOS.registerWorkflow(
  async () => {
    for (const name of STEPS) await DBOS.runStep(work, { name });
  },
  { name: 'threeSteps' },
);

async function measureDbosRate(systemDatabaseUrl: string, seconds: number): Promise<number> {
  DBOS.setConfig({ name: 'bench', systemDatabaseUrl, systemDatabasePoolSize: 8, logLevel: 'error' });
  await DBOS.launch();
  try {
    const run = (id: string): Promise<void> => DBOS.withNextWorkflowID(id, workflow);
    await measureRate(run, 0.1); // warm up the connection pool
    return await measureRate(run, seconds);
  } finally {
    await DBOS.shutdown();
  }
}
