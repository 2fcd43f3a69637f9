import { expect, it } from 'vitest';
import { Settings, Tasks } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

it('a task is retried with its stored input and checkpoint after its handler has changed them in place', async () => {
  const owners = new Owners();
  const tasks = new Tasks<string[]>(owners.open(), 'mail', { maxAttempts: 3, retryMs: 1 });
  await tasks.add('a', ['ann', 'ben']);
  const seen: unknown[] = [];
  void tasks.work(async (task) => {
    seen.push([task.input.shift(), (task.lastCheckpoint as number[] | undefined)?.shift()]);
    if (task.attempt === 1) await task.checkpoint([1, 2]);
    throw new Error('no');
  });
  await owners.run(300);
  expect(seen.flat()).toEqual(['ann', undefined, 'ann', 1, 'ann', 1]);
});

it('`Tasks.add` stores the input as it was at the call', async () => {
  const tasks = new Tasks(new Owners().open(), 'mail');
  const batch = ['ann'];
  const adding = tasks.add('a', batch);
  batch.length = 0;
  await adding;
  expect((await tasks.get('a'))?.input).toEqual(['ann']);
});

it('`Settings.rollback` restores version 0 after its value was changed in place', async () => {
  const settings = new Settings(new Owners().open(), 'shop', { initial: { limit: 1 } });
  const { value } = await settings.get();
  value.limit = 2;
  await settings.set(value);
  expect((await settings.rollback(0)).value).toEqual({ limit: 1 });
});

it('`Settings.set` stores the value as it was checked at the call', async () => {
  const settings = new Settings(new Owners().open(), 'shop', { initial: { limit: 1 } });
  const draft = { limit: 2 };
  const setting = settings.set(draft);
  draft.limit = 3;
  await setting;
  expect((await settings.get()).value).toEqual({ limit: 2 });
});

it('`lastCheckpoint` is a copy of the checkpoint that the running attempt saved last', async () => {
  const owners = new Owners();
  const tasks = new Tasks(owners.open(), 'mail', { maxAttempts: 1 });
  await tasks.add('a', null);
  let seen: unknown;
  void tasks.work(async (task) => {
    await task.checkpoint([1, 2]);
    seen = (task.lastCheckpoint as number[]).shift();
    throw new Error('no');
  });
  await owners.run(100);
  expect([seen, (await tasks.get('a'))?.checkpoint]).toEqual([1, [1, 2]]);
});
