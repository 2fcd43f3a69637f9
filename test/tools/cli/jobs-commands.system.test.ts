import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Jobs, Queue } from '../../../src/entries/jobs.js';
import { openJobs } from '../../../src/entries/jobs/node.js';
import { connectRedisJobs } from '../../../src/entries/jobs/redis.js';
import { sqlJobs } from '../../../src/entries/jobs/sql.js';
import { runCommand } from '../../../src/tools/cli/run.js';
import { isInstalled } from '../../engines/installed.js';
import { startRedis } from '../../engines/redis.js';
import { bundledForTests } from '../../process/bundle.js';
import { freePorts } from '../../process/free-ports.js';
import { dialectsHere, startDatabase } from '../../services/transaction/databases.js';
import { Operator, PATIENCE } from './operator.js';

/** Queues, and the options by which the command reaches them. */
interface Place {
  readonly jobs: Jobs;
  readonly flags: readonly string[];
  readonly stop: () => unknown;
}

const quiet = { onError: () => {}, log: () => {} };

async function embedded(): Promise<Place> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-jobs-'));
  const [secret, file, address] = ['s'.repeat(32), join(folder, 'secret'), `127.0.0.1:${(await freePorts(1))[0]}`];
  writeFileSync(file, secret);
  const member = { id: 'a', members: { a: address }, directory: join(folder, 'a'), cluster: 'shop', secret };
  const flags = ['--member', `a=${address}`, '--cluster', 'shop', '--secret-file', file];
  return { jobs: await openJobs({ ...member, ...quiet }), flags, stop: () => rmSync(folder, { recursive: true }) };
}

async function redis(): Promise<Place> {
  const server = await startRedis();
  const url = `redis://127.0.0.1:${server.port}`;
  const jobs = await connectRedisJobs({ url, prefix: 'shop:', ...quiet });
  return { jobs, flags: ['--store', `${url}?prefix=shop:`], stop: () => server.stop() };
}

async function sql(dialect: (typeof dialectsHere)[number]): Promise<Place> {
  const host = await startDatabase(dialect);
  const jobs = sqlJobs({ database: host.open(), prefix: 'shop', pollMs: 20, ...quiet });
  await jobs.createTables();
  return { jobs, flags: ['--database', host.address, '--prefix', 'shop'], stop: () => host.stop() };
}

async function quorate(...args: readonly string[]): Promise<{ code: number; out: string; error: string }> {
  let [out, error] = ['', ''];
  const streams = { out: (text: string) => void (out += text), error: (text: string) => void (error += text) };
  return { code: await runCommand(['jobs', ...args], streams), out, error };
}

const places: (readonly [string, () => Promise<Place>])[] = [
  ['the embedded engine', embedded],
  ...dialectsHere.map((dialect) => [dialect, () => sql(dialect)] as const),
  ...(isInstalled('redis') ? [['Redis', redis] as const] : []),
];

describe.each(places)('quorate jobs on %s', (engine, start) => {
  let place: Place;
  beforeAll(async () => void (place = await start()));
  afterAll(async () => void (await place.jobs.close(), await place.stop()));

  const call = (...args: readonly string[]): ReturnType<typeof quorate> => quorate(...args, ...place.flags);
  const lines = async (...args: readonly string[]): Promise<unknown[]> => {
    const { code, out } = await call(...args, '--json');
    expect(code, out).toBe(0);
    return JSON.parse(`[${out.trim().split('\n').join()}]`) as unknown[];
  };

  async function withDead(name: string, ids: readonly string[], message = 'no such address'): Promise<Queue> {
    const queue = place.jobs.queue(name, { maxAttempts: 1 });
    await queue.addMany(ids.map((id) => ({ id, key: id, input: { to: id } })));
    const worker = queue.work(() => Promise.reject(new Error(message)));
    for (const id of ids) await expect(queue.result(id)).rejects.toMatchObject({ code: 'job-failed' });
    await worker.close();
    return queue;
  }

  it('refuses a misspelt queue, and creates none', async () => {
    for (const line of [
      'queues',
      'list',
      'show x',
      'add 1',
      'pause',
      'resume',
      'retry --all',
      'remove x',
      'schedules',
    ]) {
      const [verb, ...rest] = line.split(' ');
      const error = expect.stringContaining('there is no queue mial') as string;
      expect(await call(verb!, 'mial', ...rest)).toEqual({ code: 1, out: '', error });
    }
    expect(await call()).toMatchObject({ code: 0, out: 'there are no queues\n' });
  });

  it.runIf(dialectsHere.some((dialect) => dialect === engine))('creates no tables for a misspelt prefix', async () => {
    const refusal = { code: 1, out: '', error: expect.stringContaining('has no table shpo_jobs') as string };
    for (const args of [['add', 'mail', '--create'], []])
      expect(await quorate(...args, ...place.flags, '--prefix', 'shpo')).toEqual(refusal);
  });

  it('adds, counts, pauses and resumes', async () => {
    const add = ['add', 'new', '{"a":1}', '--id', 'x', '--key', 'k', '--priority=-5', '--delay', '3600'];
    expect((await call(...add)).error).toContain('add --create');
    expect(await call(...add, '--create')).toMatchObject({ code: 0, out: 'added x\n' });
    expect(await lines(...add)).toEqual([{ ok: true, queue: 'new', id: 'x', isNew: false }]);
    expect(await lines('show', 'new', 'x')).toMatchObject([{ input: { a: 1 }, key: 'k', priority: -5 }]);
    await call('pause', 'new');
    expect((await call()).out).toMatch(/^queue +waiting +delayed .*\nnew +1 +1 +0 +0 +0 +paused\n/);
    await call('resume', 'new');
    expect(await lines('queues', 'new')).toMatchObject([{ name: 'new', waiting: 1, isPaused: false }]);
  });

  it('lists, shows, retries and removes dead jobs', async () => {
    const mail = await withDead('mail', ['a', 'b', 'c', 'd']);
    expect((await call('list', 'mail')).out).toMatch(/\na +dead +a +1 +\S+Z +\{"to":"a"\} +no such address\n/);
    expect((await call('show', 'mail', 'a')).out).toMatch(/\nerror +no such address\n[^]*\| +at /);
    expect(await lines('list', 'mail', '--limit', '3')).toHaveLength(3);
    expect((await call('list', 'mail', '--limit', '3')).error).toContain('raise --limit');
    for (const verb of ['retry', 'remove']) expect((await call(verb, 'mail', 'a', 'x')).code).toBe(1);
    expect((await call('show', 'mail', 'x')).code).toBe(1);
    expect((await call('retry', 'mail', 'a')).out).toBe('retried 1 job\n');
    expect(await call('retry', 'mail', 'a')).toMatchObject({ code: 1, error: expect.stringContaining('is waiting') });
    expect(await lines('list', 'mail', '--state', 'waiting')).toMatchObject([{ id: 'a' }]);
    expect(await lines('remove', 'mail', 'b')).toMatchObject([{ removed: 1 }]);
    expect(await lines('retry', 'mail', '--all')).toMatchObject([{ retried: 2 }]);
    expect(await mail.counts()).toMatchObject({ waiting: 3, dead: 0 });
  });

  it('lists more than a page', async () => {
    await place.jobs.queue('many').addMany(Array.from({ length: 1001 }, (_, input) => ({ input })));
    expect(await lines('list', 'many', '--limit', '2000')).toHaveLength(1001);
  });

  it('lists schedules', async () => {
    await place.jobs.queue('reports').schedule('nightly', { cron: '0 3 * * *', zone: 'Europe/Berlin' });
    expect((await call('schedules')).out).toMatch(/\nreports +nightly +0 3 \* \* \* \(Europe\/Berlin\) +\S+Z +0 +0\n/);
    expect(await lines('schedules', 'reports')).toMatchObject([{ queue: 'reports', name: 'nightly' }]);
  });

  it('writes out control codes, also into a pipe', async () => {
    const odd = 'a\u001b[2J\u009b\u202e\nforged';
    await withDead('odd', [odd], odd);
    for (const args of [
      ['list', 'odd'],
      ['show', 'odd', odd],
      ['add', 'odd', '--id', odd],
      ['list', 'odd', '--json'],
    ]) {
      const { out } = await call(...args);
      expect(out).toContain('a\\u001b[2J\\u009b\\u202e\\nforged');
      expect(out.replaceAll('\n', '')).not.toMatch(/\p{C}/u);
      expect(out).not.toMatch(/^forged/m);
    }
    expect(await lines('show', 'odd', odd)).toMatchObject([{ id: odd }]);
  });
});

describe('quorate cluster --group jobs', { timeout: 120_000 }, () => {
  const program = bundledForTests(['src/tools/cli/main.ts']);

  it('runs a member with its page, and backs it up and restores it', async () => {
    const operator = await Operator.open(program('main'));
    await operator.type('export QUORATE_MEMBERS=a=10.0.0.1:4100');
    await operator.type('quorate cluster start --id a --group jobs --directory /var/lib/quorate/a --http-port 0');
    await operator.type('quorate cluster status --group jobs');
    await operator.type('quorate jobs add mail 1 --id first --create');
    const [url] = /http:[^;]+/.exec(operator.members.get('a')!.text)!;
    const status = (await (await fetch(`${url}status`)).json()) as { parts: object };
    expect(status.parts).toMatchObject({
      jobs: { kind: 'jobs' },
      'jobs.member': { kind: 'log' },
      disks: { status: [{}] },
    });
    expect(await (await fetch(`${url}metrics`)).text()).toMatch(/^quorate_raft_has_leader 1$[^]*^quorate_jobs_up /m);
    await operator.type('quorate cluster backup --group jobs /backups/jobs');
    const { child, ended } = operator.members.get('a')!;
    child.kill('SIGTERM');
    expect(await ended).toBe(0);
    await operator.type(
      'quorate journal restore /backups/jobs /var/lib/new --as-new-cluster new --member a=10.0.0.1:4100',
    );
    await operator.type('quorate cluster start --id a --group jobs --directory /var/lib/new/a --cluster new');
    await operator.type('quorate jobs show mail first --cluster new');
    expect((await operator.run('quorate cluster status --cluster new')).text).toContain('add --group jobs');
    await operator.type('quorate cluster start --id a --directory /var/lib/quorate/a --listen 10.0.0.2:4100');
    await expect.poll(() => operator.members.get('a')!.text, PATIENCE).toMatch(/PROBLEM .* --group jobs/);
  });
});
