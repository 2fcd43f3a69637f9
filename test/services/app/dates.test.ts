import { expect, it } from 'vitest';
import { z } from 'zod';
import { memoryStore, Settings, Tasks, unavailableError } from 'quorate/coordination';
import { openSchedule } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { memoryStreams } from 'quorate/stream';
import { VirtualClock } from 'quorate/testing';
import { Owners } from '../coordination/owners.ts';

const value = { at: new Date(0), text: new Date(0).toISOString() };
type Value = typeof value;

it('a job keeps the dates of its input, checkpoint and result', async () => {
  await using jobs = memoryJobs();
  const queue = jobs.queue<Value, unknown[]>('q');
  queue.work(async (job) => (await job.checkpoint(value), [job.input, job.lastCheckpoint]));
  expect(await queue.result((await queue.add(value)).id)).toStrictEqual([value, value]);
});

it('a worker whose schema describes the JSON gets a date as its string', async () => {
  await using jobs = memoryJobs();
  const { id } = await jobs.queue<Date>('q').add(value.at);
  const queue = jobs.queue('q', { input: z.iso.datetime() });
  queue.work(({ input }) => input);
  expect(await queue.result(id)).toBe(value.text);
});

it('a declared result cannot have methods, since it would lose them', async () => {
  await using jobs = memoryJobs();
  const queue = jobs.queue<null, { link: URL }>('q');
  // @ts-expect-error -- a URL
  queue.work(() => ({ link: new URL('https://example.com/') }));
  expect(await queue.result((await queue.add(null)).id)).toEqual({ link: 'https://example.com/' });
});

it('a record keeps its dates', async () => {
  await using streams = memoryStreams();
  const stream = streams.stream<Value>('s');
  await stream.append({ data: value });
  expect((await Array.fromAsync(stream.read()))[0]!.data).toStrictEqual(value);
});

it('a late repeat of a record is dropped if the original had its date as a string', async () => {
  const clock = new VirtualClock();
  await using streams = memoryStreams({ clock });
  const stream = streams.stream('s');
  await stream.append({ id: 'a', data: value.text });
  await clock.run(600_000);
  await stream.append({ id: 'a', data: value.at });
  expect(await Array.fromAsync(stream.read())).toHaveLength(1);
});

it('settings keep their dates', async () => {
  await using store = memoryStore();
  const open = () => new Settings<Partial<Value>>(store, 's', { initial: {} });
  await open().set(value);
  expect((await open().get()).value).toStrictEqual(value);
});

it('a task keeps the dates of its input and result', async () => {
  const clock = new VirtualClock();
  await using store = memoryStore({ clock });
  const tasks = new Tasks<Value, Value>(store, 't');
  await tasks.add('a', value);
  void tasks.work(({ input }) => input).catch(() => {});
  await clock.run(1000);
  expect((await tasks.get('a'))!.result).toStrictEqual(value);
});

it.each([
  ['is new', []],
  ['was stored with its dates as strings', [JSON.parse(JSON.stringify(value))]],
])('the runs of a schedule that %s get the dates of its input', async (_, earlier) => {
  const clock = new VirtualClock();
  await using store = memoryStore({ clock });
  await using jobs = memoryJobs({ clock });
  const [queue, inputs] = [jobs.queue('q'), [] as unknown[]];
  const keep = ({ input }: { input: unknown }) => void inputs.push(input);
  queue.work(keep);
  for (const input of [...earlier, value]) {
    await queue.schedule('s', { everyMs: 1000, input });
    await openSchedule(store, 's', { everyMs: 1000, input }, keep);
  }
  await clock.run(1500);
  expect(inputs).toStrictEqual([value, value]);
});

it('`openSchedule` refuses an input that would come back with another type', async () => {
  await using store = memoryStore({ clock: new VirtualClock() });
  const definition = { everyMs: 1000, input: { link: new URL('https://example.com/') } };
  await expect(openSchedule(store, 's', definition, () => {})).rejects.toMatchObject({ code: 'not-encodable' });
});

it('a running task keeps the dates of its checkpoint', async () => {
  const clock = new VirtualClock();
  await using store = memoryStore({ clock });
  const [tasks, seen] = [new Tasks(store, 't'), [] as unknown[]];
  await tasks.add('a', null);
  tasks
    .work(async (task) => {
      await task.checkpoint(value);
      seen.push(task.lastCheckpoint);
    })
    .catch(() => {});
  await clock.run(1000);
  expect(seen).toStrictEqual([value]);
});

it('`Tasks.add` recognizes its own write of a date after the response was lost', async () => {
  const owners = new Owners();
  const good = owners.client();
  let isLost = false;
  const store = owners.open({
    async put(key, text, conditions) {
      const revision = await good.put(key, text, conditions);
      if (isLost || !String(text).includes('"input"')) return revision;
      isLost = true;
      throw unavailableError('memory', 'the response was lost');
    },
  });
  expect([await owners.settled(new Tasks(store, 't').add('a', value)), isLost]).toEqual([true, true]);
});
