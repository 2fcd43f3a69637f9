import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { createStore } from '../../../src/services/coordination/create-store.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import type { CoordinationStore } from '../../../src/services/coordination/store.ts';
import type { Queue } from '../../../src/services/jobs/queue.ts';
import { moveJobs } from '../../../src/tools/cli/move/jobs.ts';
import { copyKeys } from '../../../src/tools/cli/move/keys.ts';
import { ItemsByReason, printMoveReport } from '../../../src/tools/cli/move/report.ts';

/** Summarizes each remark as its names and the first clause of its reason. */
const summarize = (remarks: ItemsByReason) =>
  remarks.list().map(({ names, reason }) => `${names.join()} ${reason.split(/[;,]/)[0]}`);

describe('jobs move', () => {
  function engines() {
    const from = memoryJobs();
    const to = memoryJobs();
    onTestFinished(async () => void (await Promise.all([from.close(), to.close()])));
    const move = async ({ target = to, unsafe = true, signal = new AbortController().signal } = {}) =>
      (await moveJobs(from.engine, target.engine, ['mail'], { unsafe, signal }).next()).value!;
    const claim = (id: string) =>
      from.engine.claim('mail', { id, isRepeat: false, maxJobs: 9, ttlMs: 60_000, limits: {} });
    return { from, to, old: from.queue('mail'), fresh: to.queue('mail'), move, claim };
  }
  const waiting = async (queue: Queue) => (await queue.list('waiting')).jobs.map(({ id }) => id).join('');
  const jobsOf = (ids: string, key?: string) => [...ids].map((id) => ({ id, input: id, key }));

  it('preserves per-key order across pages, and resumes an interrupted move', async () => {
    const { from, old, fresh, move, claim } = engines();
    await old.addMany(jobsOf('ecadb', 'ann'));
    const list = from.engine.list.bind(from.engine);
    vi.spyOn(from.engine, 'list').mockImplementation((queue, page) => list(queue, { ...page, limit: 2 }));
    vi.spyOn(from.engine, 'remove').mockRejectedValueOnce(new Error('broken'));
    await expect(move()).rejects.toThrow(/broken.*mail stays paused/);
    expect((await claim('of a copied job')).jobs).toEqual([]);
    expect((await move()).counts).toEqual({ queue: 'mail', moved: 5, schedules: 0 });
    expect(await waiting(fresh)).toBe('ecadb');
    expect(await old.counts()).toMatchObject({ waiting: 0, isPaused: true });
  });

  it('leaves both queues unpaused after a cancelled move and a completed move', async () => {
    const { old, fresh, move } = engines();
    await old.addMany(jobsOf('abc'));
    await expect(move({ signal: AbortSignal.abort() })).rejects.toThrow('stopped');
    await move();
    expect([await old.counts(), await fresh.counts()]).toMatchObject([{ isPaused: false }, { isPaused: false }]);
  });

  it('reports unmovable jobs, and also leaves behind the jobs that share their key', async () => {
    const { from, old, fresh, move, claim } = engines();
    await old.addMany([...jobsOf('ab', 'ann'), ...jobsOf('cd')]);
    await claim('first');
    await from.engine.settle('mail', [
      { id: 'c', claim: 'first', type: 'retry', delayMs: 60_000 },
      { id: 'd', claim: 'first', type: 'dead' },
    ]);
    await old.addMany([...jobsOf('e', 'bob'), ...jobsOf('ghi')]);
    await old.add(1, { id: 'f', key: 'bob', children: [from.queue('other').child(1)] });
    await fresh.addMany([{ id: 'g', input: 'other' }, ...jobsOf('h', 'other')]);
    const { left, counts } = await move();
    expect(summarize(left)).toEqual([
      'a is running or has lost its worker',
      'g,h the new engine has another job with this id',
      'f has a parent or children',
      'd is dead',
      'b,e has the key of a job that stays',
    ]);
    expect([counts['moved'], await waiting(old)]).toEqual([2, 'ghbef']);
  });

  it('does not move a job that has a checkpoint', async () => {
    const { from, old, move, claim } = engines();
    await old.addMany(jobsOf('a'));
    await claim('first');
    await from.engine.settle('mail', [{ id: 'a', claim: 'first', type: 'retry', delayMs: 0, checkpoint: '1' }]);
    expect(summarize((await move()).left)).toEqual(['a has a checkpoint']);
  });

  it('stops workers from claiming copied jobs, and reports a job added during the move', async () => {
    const { to, old, move, claim } = engines();
    await old.addMany(jobsOf('abc'));
    vi.spyOn(to.engine, 'states').mockImplementationOnce(async () => {
      expect((await claim('meanwhile')).jobs).toEqual([]);
      await old.addMany(jobsOf('d'));
      return [null, null, null];
    });
    expect(summarize((await move()).left)).toEqual(['d changed during the move']);
  });

  it('moves the paused state and schedules, without overwriting a schedule in the target', async () => {
    const { to, old, fresh, move } = engines();
    for (const name of 'abc') await old.schedule(name, { everyMs: 3_600_000, runBy: 'workers' });
    await (await fresh.schedule('c', { everyMs: 7_200_000 })).close();
    await old.pause();
    const expected = [...(await old.schedules({ limit: 2 })), ...(await fresh.schedules())];
    expect(summarize((await move()).warnings)).toEqual([
      'mail was paused',
      'c the new engine has this schedule already',
    ]);
    expect([await old.schedules(), await fresh.schedules()]).toEqual([[], expected]);
    expect((await to.engine.dueSchedules!('mail', 0)).nextAt).toBe(expected[0]!.next);
    expect([await old.counts(), await fresh.counts()]).toMatchObject([{ isPaused: true }, { isPaused: true }]);
  });

  it('moves no jobs when the move is aborted or the target is unsafe', async () => {
    const { from, old, fresh, move } = engines();
    await old.addMany(jobsOf('abc'));
    await expect(move({ target: from })).rejects.toThrow('names the engine that has the data');
    await expect(move({ unsafe: false })).rejects.toThrow('tokens would go back');
    await expect(move({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'cancelled' });
    expect([await waiting(old), await waiting(fresh)]).toEqual(['abc', '']);
  });
});

describe('kv copy', () => {
  async function storeWith(values: Record<string, string>, more: object = {}) {
    const engine = Object.assign(new MemoryEngine(new VirtualClock()), { sessionKeys: async () => [] }, more);
    const store = createStore(engine);
    for (const [key, value] of Object.entries(values)) await store.put(key, value);
    return store;
  }
  const contents = async (store: CoordinationStore) =>
    [...(await store.list('')).entries]
      .sort((a, b) => Number(a.revision - b.revision))
      .map(({ key, text }) => `${key}=${text}`)
      .join(' ');

  it('copies keys in write order, and keeps existing target values except lower id counters', async () => {
    const from = await storeWith({ z: '1', a: '2', m: '3', n: '4', 'ids/a': '10', 'ids/b': '10', 'ids/c': '10' });
    const to = await storeWith({ m: '3', n: '1', 'ids/a': '9', 'ids/b': '10', 'ids/c': '11' });
    const { counts, left, warnings: notes } = await copyKeys(from, to, true);
    expect(await contents(to)).toBe('m=3 n=1 ids/b=10 ids/c=11 z=1 a=2 ids/a=10');
    expect(counts).toEqual({ copied: 3, keys: 7 });
    expect([summarize(left), summarize(notes)]).toEqual([
      ['n the new store keeps its own value'],
      ['ids/a the new store had a lower counter'],
    ]);
  });

  it('reports a key that was deleted from the source since an earlier copy', async () => {
    const from = await storeWith({ a: '1', b: '1', c: '1' });
    const to = await storeWith({ 'ids/own': '5', lock: '' }, { sessionKeys: async () => ['lock'] });
    await copyKeys(from, to, true);
    await from.delete('b');
    expect(summarize((await copyKeys(from, to, true)).left)).toEqual(['b only the new store has it']);
  });

  it.each<Record<string, string>>([{}, { 'ids/a': '5' }])(
    'does not overwrite a concurrent write to the target: %j',
    async (values) => {
      const from = await storeWith({ 'ids/a': '10' });
      const to = await storeWith(values);
      const listing = await to.list('');
      vi.spyOn(to, 'list').mockImplementationOnce(() => to.put('ids/a', '20').then(() => listing));
      await expect(copyKeys(from, to, true)).rejects.toThrow('ids/a');
      expect(await contents(to)).toBe('ids/a=20');
    },
  );

  it('reports keys that change during the copy, and does not copy keys created meanwhile', async () => {
    const sessionKeys = vi.fn();
    const from = await storeWith({ a: '1', b: '1', c: '1' }, { sessionKeys });
    sessionKeys.mockImplementationOnce(() => from.put('new', '1').then(() => []));
    sessionKeys.mockImplementationOnce(() => Promise.all([from.put('a', '2'), from.delete('b')]).then(() => []));
    const to = await storeWith({});
    expect(summarize((await copyKeys(from, to, true)).left)).toEqual(['a,b,new changed during the copy']);
    expect(await to.get('new')).toBeNull();
  });

  it.each([
    ['quorate', 10n ** 13n + 1n, 1e13 + 7],
    ['quorate', 10n ** 13n - 1n, 7],
    ['sqlite', 10n ** 13n + 1n, 7],
  ])(
    'increases copied id counters if the source was restored from a backup (%s at revision %s)',
    async (name, revision, expected) => {
      const from = await storeWith({ 'ids/a': '7' }, { name });
      const { entries } = await from.list('');
      vi.spyOn(from, 'list').mockResolvedValue({ entries, revision });
      const to = await storeWith({});
      await copyKeys(from, to, true);
      expect(await contents(to)).toBe(`ids/a=${expected}`);
    },
  );

  it('rejects an unsafe target, and a source engine without `sessionKeys`', async () => {
    const from = await storeWith({ a: '1', b: '1' });
    await expect(copyKeys(from, await storeWith({ x: '' }), false)).rejects.toThrow('tokens would go back');
    await copyKeys(from, await storeWith({ x: '', y: '' }), false);
    await expect(copyKeys(from, from, true)).rejects.toThrow('names the engine that has the data');
    await expect(copyKeys(await storeWith({}, { sessionKeys: undefined }), from, true)).rejects.toThrow(
      'not from memory',
    );
  });
});

it('a move report lists the first 20 items left behind and counts the rest', () => {
  const report = { counts: {}, summary: 'moved', left: new ItemsByReason(), warnings: new ItemsByReason() };
  for (let n = 1; n <= 23; n++) report.left.add('is dead', String(n));
  const out = vi.fn();
  expect(printMoveReport(report, false, { out, error: out })).toBe(1);
  expect(out.mock.calls.join()).toMatch(/^moved\nLEFT 1, 2, .*, 20 and 3 more: is dead\n$/);
});

describe('jobs move to an engine that imports history', () => {
  async function engines() {
    const clock = new VirtualClock();
    const from = memoryJobs({ clock });
    const to = await openApp(sqliteDatabase(new DatabaseSync(':memory:')));
    onTestFinished(async () => void (await Promise.all([from.close(), to.close()])));
    const options = { unsafe: false, signal: new AbortController().signal };
    const move = () => moveJobs(from.engine, to.jobs.engine, ['mail'], options).next();
    /** Adds a job to the source, and claims it with a lease of `ttlMs`. */
    const start = async (id: string, key: string, ttlMs: number) => {
      await from.queue('mail').add(1, { id, key });
      await from.engine.claim('mail', { id, isRepeat: false, maxJobs: 1, ttlMs, limits: {} });
    };
    const states = (...ids: string[]) => Promise.all([from, to.jobs].map(({ engine }) => engine.states('mail', ids)));
    return { clock, from, fresh: to.jobs.queue('mail'), move, start, states };
  }

  it('moves a job whose lease has expired, but not a job whose worker is alive', async () => {
    const { clock, move, start, states } = await engines();
    await start('live', 'ann', 60_000);
    await start('lost', 'bob', 10);
    await clock.run(100);
    await move();
    expect(await states('live', 'lost')).toEqual([
      ['running', null],
      [null, 'running'],
    ]);
  });

  it('leaves an expired job claimable on the source if its key is in use on the target', async () => {
    const { clock, from, fresh, move, start } = await engines();
    await start('lost', 'ann', 10);
    await fresh.add(1, { key: 'ann' });
    await clock.run(100);
    await move();
    await clock.run(100);
    const { jobs } = await from.engine.claim('mail', {
      id: 'next',
      isRepeat: false,
      maxJobs: 1,
      ttlMs: 10,
      limits: {},
    });
    expect(jobs).toMatchObject([{ id: 'lost', attempts: 2, wasLost: true }]);
  });

  it('moves a waiting job that shares its key with a dead job that stays', async () => {
    const { from, fresh, move, start, states } = await engines();
    await start('dead', 'ann', 10);
    await from.engine.settle('mail', [{ id: 'dead', claim: 'dead', type: 'dead' }]);
    await from.queue('mail').add(1, { id: 'next', key: 'ann' });
    await fresh.add('other', { id: 'dead' });
    await move();
    expect(await states('dead', 'next')).toEqual([
      ['dead', null],
      ['waiting', 'waiting'],
    ]);
  });

  it('claims expired jobs in several batches when one claim does not return them all', async () => {
    const { clock, from, move, start, states } = await engines();
    for (const id of 'ab') await start(id, id, 10);
    await clock.run(100);
    const claim = from.engine.claim.bind(from.engine);
    vi.spyOn(from.engine, 'claim').mockImplementation((queue, request) => claim(queue, { ...request, maxJobs: 1 }));
    await move();
    expect(await states('a', 'b')).toEqual([
      [null, null],
      ['running', 'running'],
    ]);
  });
});
