/** Search and repair through the HTTP API, on every engine. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openApp, type App } from 'quorate/app';
import type { Clock } from 'quorate/core';
import { openInspection } from 'quorate/inspect/node';
import type { Streams } from 'quorate/stream';
import { kafkaStreams } from 'quorate/stream/kafka';
import { connectNatsStreams } from 'quorate/stream/nats';
import { FinalError, saga } from 'quorate/transaction';
import { FakeKafka } from '../../services/stream/kafka/fake-kafka.ts';
import { isInstalled, type EngineName } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import { startMysql } from '../../support/servers/mysql.ts';
import { startNats } from '../../support/servers/nats.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { bearer, TOKEN, type InspectionReply } from './ask.ts';
import { JumpingClock } from './jumping-clock.ts';

interface Engine {
  readonly name: string;
  readonly needs?: EngineName;
  readonly hasSagas?: boolean;
  open(options: { clock: Clock; onError(): void; log(): void }): Promise<App | Streams>;
}

async function portOf(starting: Promise<{ readonly port: number; stop(): Promise<unknown> }>): Promise<number> {
  const server = await starting;
  onTestFinished(async () => void (await server.stop()));
  return server.port;
}

async function sqliteUrl(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-inspect-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  return `sqlite:${join(folder, 'app.db')}`;
}

const appAt =
  (url: () => Promise<string>): Engine['open'] =>
  async (options) =>
    openApp(await url(), { ...options, pollMs: 50 });

const engines: readonly Engine[] = [
  { name: 'the embedded engine', hasSagas: true, open: (options) => openApp('memory:', options) },
  { name: 'SQLite', hasSagas: true, open: appAt(sqliteUrl) },
  {
    name: 'PostgreSQL',
    needs: 'postgres',
    hasSagas: true,
    open: appAt(async () => postgresUrl(await portOf(startPostgres()))),
  },
  {
    name: 'MySQL',
    needs: 'mysql',
    hasSagas: true,
    open: appAt(async () => `mysql://root@127.0.0.1:${await portOf(startMysql())}/test`),
  },
  {
    name: 'MariaDB',
    needs: 'mariadb',
    hasSagas: true,
    open: appAt(async () => `mariadb://root@127.0.0.1:${await portOf(startMariadb())}/test`),
  },
  { name: 'Redis', needs: 'redis', open: appAt(async () => `redis://127.0.0.1:${await portOf(startRedis())}`) },
  {
    name: 'NATS',
    needs: 'nats',
    open: async (options) => connectNatsStreams({ ...options, servers: `127.0.0.1:${await portOf(startNats())}` }),
  },
  // The mock cluster of librdkafka has no admin calls, which dead letters need.
  { name: 'Kafka', open: async (options) => kafkaStreams({ ...options, kafka: new FakeKafka(options.clock) }) },
];

const SLOW = { timeout: 20_000 };

/** A client of one part's routes. */
function clientOf(url: string, part: string) {
  const read = async (view: string, query: Record<string, string>): Promise<InspectionReply['json']> =>
    (await fetch(`${url}views/${part}/${view}?${new URLSearchParams(query)}`, { headers: bearer })).json();
  const run = async (command: string, args: object): Promise<unknown> => {
    const init = { method: 'POST', headers: { ...bearer, 'content-type': 'application/json' } };
    const response = await fetch(`${url}commands/${part}/${command}`, { ...init, body: JSON.stringify(args) });
    const record = (await response.json()) as { readonly result: unknown; readonly error?: unknown };
    expect(record.error).toBeUndefined();
    return record.result;
  };
  return { read, run, find: (id: string) => read('find', { id }) };
}

type Client = ReturnType<typeof clientOf>;

async function repairJobs({ jobs }: App, { find, read, run }: Client): Promise<void> {
  const hour = 3_600_000;
  const mails = jobs.queue('mails', { maxAttempts: 1 });
  const invoices = jobs.queue('invoices', { backoffMs: hour, maxBackoffMs: hour });
  const handler = vi.fn(async (): Promise<void> => Promise.reject(new Error('down')));
  for (const queue of [mails, invoices]) queue.work(handler);
  await mails.add(0, { id: 'order-61', key: 'ben' });
  await mails.add(0, { id: 'order-611' });
  await invoices.add(0, { id: 'order-61-invoice', key: 'ben' });
  await invoices.add(0, { id: 'reminder', key: 'order-61', delayMs: hour });
  const states = async (id: string): Promise<string[]> => {
    const { matches, unsearched } = await find(id);
    const rows = matches.map(({ job }: InspectionReply['json']) => `${job.id} ${job.state} ${job.error}`.trim());
    return [...rows, ...unsearched].sort();
  };
  const failed = ['order-61 dead down', 'order-61-invoice waiting down'];
  await expect.poll(() => states('order-61'), SLOW).toEqual([...failed, 'reminder waiting']);
  expect(await states('ben')).toEqual(failed);
  await expect.poll(async () => (await mails.counts()).dead, SLOW).toBe(2);

  handler.mockResolvedValue();
  expect(await run('retry', { queue: 'mails', id: 'order-61' })).toEqual({ retried: 1 });
  expect(await run('run-now', { queue: 'invoices', id: 'order-61-invoice' })).toEqual({ advanced: 1 });
  await expect.poll(() => find('ben'), SLOW).toMatchObject({ matches: Array(2).fill({ job: { state: 'done' } }) });

  const reminder = { queue: 'invoices', id: 'reminder' };
  await run('cancel', reminder);
  expect(await run('retry-all', { queue: 'invoices' })).toEqual({ retried: 0, skipped: 1 });
  expect(await read('match', reminder)).toMatchObject({ job: { state: 'dead' } });
  await run('remove', reminder);
  expect(await read('match', reminder)).toMatchObject({ error: { code: 'not-found' } });
}

async function repairRecords(streams: Streams, clock: JumpingClock, { find, read, run }: Client): Promise<void> {
  const orders = streams.stream('orders', { partitions: 1 });
  await orders.append([
    { key: 'ben', id: 'order-61-paid', data: 0 },
    { key: 'ben', id: 'order-62-paid', data: 0 },
  ]);
  const failing = new Set(['order-61-paid', 'order-62-paid']);
  const handler = vi.fn(({ id }: { id: string }) => (failing.has(id) ? Promise.reject(new Error('down')) : null));
  orders.consume('hooks', handler, { from: 'start', maxAttempts: Infinity, backoffMs: 50, maxBackoffMs: 50 });
  await expect.poll(() => handler.mock.calls.length, SLOW).toBeGreaterThan(1);
  const [stuck] = await clock.untilStuck(orders.group('hooks'));
  const first = await find('order-61');
  expect(first).toMatchObject({ matches: [{ stuck: { id: 'order-61-paid', error: 'down' } }], isComplete: true });
  const second = await find('order-62');
  expect(second).toMatchObject({ matches: [{ pending: { behind: 'order-61-paid' } }], isComplete: false });

  const names = { stream: 'orders', group: 'hooks' };
  const at = { ...names, partition: 0, offset: stuck!.offset };
  // A command waits only a few seconds for the consumer, which may take longer on a busy machine.
  const expectResult = async (command: string, args: object, result: object): Promise<void> =>
    expect(await run(command, args)).toBeOneOf([
      { ...result, isDone: true },
      expect.objectContaining({ isDone: false }),
    ]);
  await expectResult('retry', at, { error: 'down' });
  failing.delete('order-62-paid');
  await expectResult('skip', at, {});
  await expect.poll(() => read('match', second.matches[0].item), SLOW).toHaveProperty('consumed');
  const [{ item }] = first.matches;
  const dead = await find('ben');
  expect(dead).toMatchObject({ matches: [{ item, letter: { error: 'down' } }], isComplete: true });

  const letter = { ...names, id: 'order-61-paid' };
  await expectResult('replay-dead', letter, { replayed: 1, dead: 1, error: 'down' });
  const deadAt = async (): Promise<number> => (await read('match', item)).letter.deadAt;
  await expect.poll(deadAt, SLOW).toBeGreaterThan(dead.matches[0].letter.deadAt);
  failing.clear();
  await expectResult('replay-dead', letter, { replayed: 1, dead: 0 });
  await expect.poll(() => read('match', item), SLOW).toHaveProperty('consumed');
}

async function repairSagas({ sagas }: App, { find, read, run }: Client): Promise<void> {
  const undo = vi.fn(async (): Promise<void> => Promise.reject(new FinalError('the account is closed')));
  const order = saga('order', async (step) => {
    await step('charge', () => 1, { undo });
    await step.event('packed');
  });
  sagas.work([order]);
  const id = 'ben/order-61';
  for (const each of [id, 'order-611']) await sagas.start(order, each);
  const expectFound = (row: object) =>
    expect.poll(() => find('order-61'), SLOW).toMatchObject({ matches: [{ saga: { id, ...row } }], isComplete: true });
  await expectFound({ waits: [{ name: 'packed' }] });
  await run('abort', { id, reason: 'out of stock' });
  await expectFound({ state: 'aborting', problem: expect.stringContaining('the account is closed') });
  undo.mockResolvedValue();
  await run('retry', { id });
  await expectFound({ state: 'aborted' });
  expect(await read('match', { id })).toMatchObject({ saga: { state: 'aborted' } });
}

describe.each(engines)('on $name', ({ needs, hasSagas, open }) => {
  it.runIf(needs === undefined || isInstalled(needs))(
    'a search finds the failed work of an order, and the commands repair it',
    { timeout: 120_000 },
    async () => {
      const clock = new JumpingClock();
      const opened = await open({ clock, onError() {}, log() {} });
      onTestFinished(() => opened.close());
      const app = 'jobs' in opened ? opened : null;
      const streams = app?.streams ?? (opened as Streams);
      await using inspection = await openInspection(app ?? { streams }, { token: TOKEN });
      if (app !== null) await repairJobs(app, clientOf(inspection.url, 'jobs'));
      if (hasSagas) await repairSagas(app!, clientOf(inspection.url, 'sagas'));
      await repairRecords(streams, clock, clientOf(inspection.url, 'streams'));
    },
  );
});
