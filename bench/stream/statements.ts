import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { postgresDatabase } from 'quorate/sql';
import { Aggregate, type Streams } from 'quorate/stream';
import { sqlStreams } from 'quorate/stream/sql';
import type { MeasuredCase } from '../harness.ts';

const COMMANDS = 100;
const GROUPS = 6;
const PARTITIONS = 16;

/** How many statements were sent so far. */
type Count = () => number;

async function countPerCommand(streams: Streams, count: Count): Promise<number> {
  const counters = new Aggregate(streams.stream<number>('counters', { versioned: true }), {
    initial: () => 0,
    decide: (amount: number) => [amount],
    evolve: (sum, amount) => sum + amount,
  });
  await counters.execute('key', 1);
  const before = count();
  for (let done = 0; done < COMMANDS; done++) await counters.execute('key', 1);
  return (count() - before) / COMMANDS;
}

/** Counts statements until all groups have committed their offsets, including the statements that poll for this. */
async function countPerAppend(streams: Streams, count: Count): Promise<number> {
  const orders = streams.stream('orders', { partitions: PARTITIONS });
  const consumers = Array.from({ length: GROUPS }, (_, at) => orders.consume(`g${at}`, () => {}, { ttlMs: 60_000 }));
  for (const { group } of consumers) await group.untilCaughtUp();
  await sleep(500);
  const before = count();
  await orders.append(Array.from({ length: 100 }, (_, data) => ({ key: `k${data}`, data })));
  for (const { group } of consumers) await group.untilCaughtUp();
  return count() - before;
}

/** Counts the statements that streams send to PostgreSQL, once. */
export async function statementCases(url: string): Promise<MeasuredCase[]> {
  let statements = 0;
  const pool = new pg.Pool({ connectionString: url }).on('connect', (client) => {
    const query = client.query.bind(client) as (...values: unknown[]) => never;
    client.query = (...values: unknown[]) => {
      statements++;
      return query(...values);
    };
  });
  const streams = sqlStreams({ database: postgresDatabase(pool), prefix: 'counted' });
  try {
    const counts = {
      'a command': await countPerCommand(streams, () => statements),
      [`an append with ${GROUPS} groups on ${PARTITIONS} partitions`]: await countPerAppend(streams, () => statements),
    };
    return Object.entries(counts).map(([what, count]) => ({
      name: `PostgreSQL: statements for ${what}`,
      unit: 'ratio',
      measure: () => count,
    }));
  } finally {
    await streams.close();
    await pool.end();
  }
}
