import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { moveJobs } from '../../../src/tools/cli/move/jobs.ts';

/** Opens a source on which the job `a` with the key `ann` is running, and a target that imports history. */
async function open() {
  const clock = new VirtualClock();
  const from = memoryJobs({ clock });
  const app = await openApp(sqliteDatabase(new DatabaseSync(':memory:')));
  onTestFinished(async () => void (await Promise.all([from.close(), app.close()])));
  await from.queue('mail').add(1, { id: 'a', key: 'ann' });
  await from.engine.claim('mail', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs: 10, limits: {} });
  const add = vi.spyOn(app.jobs.engine, 'add');
  return {
    clock,
    from,
    to: app.jobs,
    retry: () => from.engine.settle('mail', [{ id: 'a', claim: 'c', type: 'retry', delayMs: 0, checkpoint: '7' }]),
    move: () =>
      moveJobs(from.engine, app.jobs.engine, ['mail'], { unsafe: false, signal: new AbortController().signal }).next(),
    keyHolders: () =>
      add.mock.calls.flatMap(([jobs]) => jobs.flatMap(({ id, history }) => (history?.holdsKey ? id : []))),
  };
}

it('a moved job keeps its checkpoint and its attempt count', async () => {
  const { to, retry, move } = await open();
  await retry();
  await move();
  expect(await to.engine.get('mail', 'a')).toMatchObject({ checkpoint: '7', attempts: 1 });
});

it('a moved waiting job holds its key only if it has already started', async () => {
  const { from, retry, move, keyHolders } = await open();
  await retry();
  await from.queue('mail').add(1, { key: 'bob' });
  await move();
  expect(keyHolders()).toEqual(['a']);
});

it('a moved job does not take a key that is in use on the target', async () => {
  const { to, retry, move, keyHolders } = await open();
  await retry();
  await to.queue('mail').add(1, { key: 'ann' });
  await move();
  expect([await to.engine.states('mail', ['a']), keyHolders()]).toEqual([['waiting'], []]);
});

it('a moved job whose lease has expired still holds its key', async () => {
  const { clock, move, keyHolders } = await open();
  await clock.run(100);
  await move();
  expect(keyHolders()).toEqual(['a']);
});

it('a dead job is moved without holding its key', async () => {
  const { from, to, move, keyHolders } = await open();
  await from.engine.settle('mail', [{ id: 'a', claim: 'c', type: 'dead' }]);
  await move();
  expect([await to.engine.states('mail', ['a']), keyHolders()]).toEqual([['dead'], []]);
});

it('if two moved jobs of one key have both started, only the first holds the key', async () => {
  const { from, move, keyHolders } = await open();
  await from.engine.settle('mail', [{ id: 'a', claim: 'c', type: 'dead' }]);
  await from.queue('mail').add(1, { id: 'b', key: 'ann' });
  await from.engine.claim('mail', { id: 'd', isRepeat: false, maxJobs: 1, ttlMs: 10, limits: {} });
  await from.engine.settle('mail', [{ id: 'b', claim: 'd', type: 'retry', delayMs: 0 }]);
  await from.engine.retry('mail', ['a']);
  await move();
  expect(keyHolders()).toEqual(['b']);
});

it('a child job stays on the engine of its parent', async () => {
  const { from, move } = await open();
  await from.queue('batch').add(1, { children: [from.queue('mail').child(1)] });
  await move();
  expect(await from.queue('mail').counts()).toMatchObject({ waiting: 1 });
});

it('a retried move removes an expired job from the source if its own copy holds the key on the target', async () => {
  const { clock, from, move } = await open();
  await clock.run(100);
  vi.spyOn(from.engine, 'remove').mockRejectedValueOnce(new Error('broken'));
  await expect(move()).rejects.toThrow();
  await from.queue('mail').resume();
  await clock.run(100);
  await move();
  expect(await from.engine.get('mail', 'a')).toBeNull();
});

/** Like `open`, after a move that copied the expired job `a` but failed to remove it. */
async function openAfterFailedMove() {
  const opened = await open();
  await opened.clock.run(100);
  vi.spyOn(opened.from.engine, 'remove').mockRejectedValueOnce(new Error('broken'));
  await expect(opened.move()).rejects.toThrow();
  await opened.clock.run(100);
  return opened;
}

const LIVE_CLAIM = { id: 'live', isRepeat: false, maxJobs: 1, ttlMs: 60_000, limits: {} };

it('a retried move removes an already copied, expired job from a source that stayed paused', async () => {
  const { from, to, move } = await openAfterFailedMove();
  await move();
  expect(await from.engine.get('mail', 'a')).toBeNull();
  expect(await to.engine.get('mail', 'a')).toMatchObject({ state: 'running', attempts: 1 });
});

it('a retried move keeps a copied job on the source if a worker has claimed it there since', async () => {
  const { from, move } = await openAfterFailedMove();
  await from.queue('mail').resume();
  await from.engine.claim('mail', LIVE_CLAIM);
  await from.queue('mail').pause();
  await move();
  expect(await from.engine.states('mail', ['a'])).toEqual(['running']);
});

it('a move keeps a job on the source if workers on both engines hold it with the same token', async () => {
  const { from, to, move } = await open();
  for (const jobs of [from, to]) {
    await jobs.queue('mail').add(1, { id: 'b' });
    await jobs.engine.claim('mail', LIVE_CLAIM);
  }
  vi.spyOn(to.engine, 'get').mockResolvedValue(await from.engine.get('mail', 'b'));
  await from.queue('mail').pause();
  await move();
  expect(await from.engine.states('mail', ['b'])).toEqual(['running']);
});
