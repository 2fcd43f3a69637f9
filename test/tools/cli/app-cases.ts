import { expect, onTestFinished, vi } from 'vitest';
import { openApp, type App } from '../../../src/entries/app.ts';
import { IdBlocks, Mutex } from '../../../src/entries/coordination.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { quorate } from './in-process.ts';

/** Runs a command line with `QUORATE_URL`. */
export function runAt(url: string, line: string): ReturnType<typeof quorate> {
  vi.stubEnv('QUORATE_URL', url);
  onTestFinished(() => void vi.unstubAllEnvs());
  return quorate(...line.split(' '));
}

export async function memberUrl(): Promise<string> {
  const [port] = await freePorts(1);
  return `quorate://a=127.0.0.1:${port}?cluster=shop&secret=0123456789abcdefghij`;
}

async function openAt(url: string): Promise<App> {
  return openApp(url, { id: 'a', directory: await temporaryDirectory(), pollMs: 10, log: () => {} });
}

/** Generates an id, and the fencing tokens of a lock, a job and a partition. */
async function generateIdAndTokens({ store, jobs, streams }: App): Promise<bigint[]> {
  const unsafe = { unsafe: true };
  const queue = jobs.queue<number, number>('fenced');
  const { id } = await queue.add(1, { key: 'ann' });
  await using _worker = queue.work(({ token }) => token);
  const sales = streams.stream('sales', { partitions: 1 });
  await sales.append({ data: 1 });
  let ofPartition = 0n;
  await using consumer = sales.consume('mail', (_, { token }) => void (ofPartition = token));
  await consumer.group.untilCaughtUp();
  return [
    BigInt(await new IdBlocks(store, 'orders', unsafe).next()),
    await new Mutex(store, 'books', unsafe).run(({ token }) => token),
    BigInt(await queue.result(id)),
    ofPartition,
  ];
}

/** Moves jobs that have failed, died or lost their worker to an app that has jobs of its own, and runs them there. */
export async function expectUnfinishedJobsMove(fromUrl: string, toUrl: string): Promise<void> {
  await using from = await openAt(fromUrl);
  await using to = await openAt(toUrl);
  const [old, fresh] = [from.jobs.queue('hooks'), to.jobs.queue('hooks', { maxJobs: 10 })];
  const claim = async ({ jobs }: App, id: string) =>
    (await jobs.engine.claim('hooks', { id, isRepeat: false, maxJobs: 9, ttlMs: 60_000, limits: {} })).jobs;
  const keys = { z: 'ann', a: 'ann', b: 'bob', c: 'cy', dead: 'dan', free: undefined, lost: 'eve', e: 'eve' };
  await old.addMany(Object.entries(keys).map(([id, key]) => ({ id, key, input: id })));
  await fresh.add('own', { id: 'own', key: 'bob' });
  const texts = { progress: '1', checkpoint: `"${'é'.repeat(600)}"`, outcome: '{"error":{"message":"503"}}' };
  for (const { id } of await claim(from, 'old')) {
    const type = ({ dead: 'dead', lost: 'renew' } as const)[id] ?? 'retry';
    const times = { delayMs: id === 'c' ? 3_600_000 : 0, ttlMs: 1 };
    await from.jobs.engine.settle('hooks', [{ id, claim: 'old', type, ...times, ...texts }]);
  }
  const [dead, delayed] = [await old.get('dead'), await old.get('c')];

  expect(await runAt(fromUrl, `jobs move hooks --to ${toUrl}`)).toMatchObject({ code: 0, error: '' });
  expect(await old.counts()).toMatchObject({ waiting: 0, dead: 0 });
  expect(await fresh.counts()).toMatchObject({ waiting: 7, running: 1, dead: 1 });
  const time = expect.any(Number) as number;
  expect((await fresh.list('dead')).jobs).toEqual([{ ...dead, addedAt: time, runAt: time }]);
  await fresh.add('newer', { key: 'cy', ifWaiting: 'replace' }); // must not replace a job that has started
  expect(await fresh.get('c')).toEqual({ ...delayed, addedAt: time });
  await fresh.add('fits', { delayMs: 3_600_000 }); // a dead job does not count towards maxJobs

  const first = [...(await claim(to, 'new'))].sort((a, b) => a.id.localeCompare(b.id));
  const resumed = { attempts: 2, ...texts };
  expect(first).toMatchObject([
    { id: 'free', token: expect.toSatisfy((token) => token > 1), ...resumed },
    { id: 'lost', wasLost: true, ...resumed },
    { id: 'own' },
    { id: 'z', ...resumed },
  ]);
  for (const { id } of first) await to.jobs.engine.settle('hooks', [{ id, claim: 'new', type: 'done' }]);
  await to.jobs.engine.retry('hooks', ['dead']);
  expect((await claim(to, 'next')).map(({ id }) => id).sort()).toEqual(['a', 'b', 'dead', 'e']);
}

/** Populates the app at `fromUrl`, moves its data to `toUrl`, and checks the result. */
export async function expectMove(fromUrl: string, toUrl: string): Promise<void> {
  await using to = await openAt(toUrl); // first, so that a store in PostgreSQL has an early revision
  await using from = await openAt(fromUrl);
  await from.jobs.engine.raiseTokens?.(1e15);
  const before = await generateIdAndTokens(from);
  await from.store.put('held by one', '', { session: await from.store.openSession() });
  await from.store.put('bytes', Uint8Array.of(255, 0));
  const mail = from.jobs.queue('mail');
  await mail.addMany([...'cab'].map((id) => ({ id, input: { id }, key: 'ann', priority: 5, delayMs: 3_600_000 })));
  const jobs = (await mail.list('waiting')).jobs.map(({ addedAt: _, ...job }) => job);
  await from.jobs.queue('albums').add(1, { children: [from.jobs.queue('images').child(1)] });

  const moved = await runAt(fromUrl, `jobs move --to ${toUrl}`);
  expect(moved).toMatchObject({
    code: 1,
    error: '',
    out: expect.stringMatching(/images: moved 0.*\nLEFT .*parent.*\nmail: moved 3/),
  });
  expect(await runAt(fromUrl, `jobs move mail --to ${toUrl}`)).toMatchObject({ code: 0, error: '' });
  expect(await runAt(fromUrl, `kv copy --to ${toUrl}`)).toMatchObject({
    code: 0,
    error: '',
    out: expect.stringContaining('NOTE held by one:'),
  });

  expect((await to.jobs.queue('mail').list('waiting')).jobs).toMatchObject(jobs);
  // On Redis, consumer groups share the store. Their keys name the id of a stream, so copies have no effect.
  const entries = (await to.store.list('')).entries.filter(({ key }) => !key.includes('stream'));
  expect([entries.map(({ key }) => key), entries[0]!.bytes]).toEqual([['bytes', 'ids/orders'], Uint8Array.of(255, 0)]);
  await to.jobs.engine.raiseTokens!(5); // must not lower the tokens
  const after = await generateIdAndTokens(to);
  for (const [at, number] of after.entries()) expect(number).toBeGreaterThan(before[at]!);
  expect(after[2]).toBeGreaterThan(1e15); // as high as after a restore
  expect((await generateIdAndTokens(to))[2]).toBeGreaterThan(after[2]!);
}
