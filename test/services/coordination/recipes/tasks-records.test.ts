import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { Tasks, type CoordinationStore, type Task } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

/** A task handler that returns a scalar input unchanged, and splits an array into parts. */
async function splitAndGather(task: Task): Promise<unknown> {
  if (!Array.isArray(task.input)) return task.input;
  const parts = await task.gather();
  if (parts === null) return task.split(task.input);
  return parts.map((part) => (part.status === 'fulfilled' ? part.value : 'rejected'));
}

async function keysOf(store: CoordinationStore): Promise<string[]> {
  const { entries } = await store.list('tasks/jobs/');
  return entries.map(({ key }) => key.slice('tasks/jobs/'.length)).filter((key) => !/^(bell|workers)/.test(key));
}

describe('subtasks', () => {
  it('are not reused from an earlier task with the same id and input', async () => {
    const owners = new Owners();
    const store = owners.open();
    const tasks = new Tasks(store, 'jobs');
    let day = 'Monday';
    void tasks.work((task) => (task.input === 'day' ? day : splitAndGather(task)));
    await tasks.add('all', ['day', ['day']]);
    await owners.run(200);
    await store.delete('tasks/jobs/tasks/all'); // as if the parent had expired before its parts
    day = 'Tuesday';
    await tasks.add('all', ['day', ['day']]);
    await owners.run(200);
    expect((await tasks.get('all'))?.result).toEqual(['Tuesday', ['Tuesday']]);
  });

  it('are reused by a retry only if their input is unchanged', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { retryMs: 100 });
    const run: unknown[] = [];
    void tasks.work(async (task) => {
      if (task.id !== 'all') return (run.push(task.input), task.input);
      if ((await task.gather()) !== null) return splitAndGather(task);
      await task.split(['same', task.attempt]);
      if (task.attempt === 1) throw new Error('no paper');
      return null;
    });
    await tasks.add('all', []);
    await owners.run(500);
    expect((await tasks.get('all'))?.result).toEqual(['same', 2]);
    expect(run).toEqual(['same', 1, 2]);
  });

  it('are not overwritten by the still-running handler of a removed task with the same id', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    const handler = async (task: Task): Promise<unknown> => {
      if (`${task.input as string}` === 'old') await sleepInBackground(owners.clock, 100);
      if (task.id === 'all/1') await sleepInBackground(owners.clock, 200);
      return splitAndGather(task);
    };
    void tasks.work(handler, { concurrency: 4 });
    await tasks.add('all', ['old']);
    await owners.run(20);
    await tasks.remove('all');
    await tasks.add('all', [1, 2]);
    await owners.run(500);
    expect((await tasks.get('all'))?.result).toEqual([1, 2]);
  });

  it('count as rejected once removed, even if an unrelated task reuses the id', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    await tasks.add('all', [1, 2]);
    void tasks.work(async (task) => {
      if (task.id === 'all/1') await tasks.remove('all/0').then(() => tasks.add('all/0', 'other'));
      return splitAndGather(task);
    });
    await owners.run(200);
    expect((await tasks.get('all'))?.result).toEqual(['rejected', 2]);
  });

  it('outlive `keepMs` when their parent has failed, so that it can be retried', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 1, keepMs: 1000 });
    let isBroken = true;
    void tasks.work(async (task) => {
      if (isBroken && (await task.gather()) !== null) throw new Error('no paper');
      return splitAndGather(task);
    });
    await tasks.add('all', [1, 2]);
    await owners.run(3000, 50);
    isBroken = false;
    await tasks.retry('all');
    await owners.run(100);
    expect((await tasks.get('all'))?.result).toEqual([1, 2]);
  });

  it('are removed with their parent', async () => {
    const owners = new Owners();
    const store = owners.open();
    const tasks = new Tasks(store, 'jobs');
    void tasks.work(splitAndGather);
    await tasks.add('all', [1, [2, 3], 4]);
    await owners.run(200);
    await tasks.remove('all');
    await owners.run(30_000, 1000);
    expect(await keysOf(store)).toEqual([]);
  });
});

describe('the keys of a task', () => {
  it('are deleted when the task is removed before it is due', async () => {
    const store = new Owners().open();
    const tasks = new Tasks(store, 'jobs');
    await tasks.add('a', 1, { runAt: 86_400_000 });
    await tasks.remove('a');
    expect(await keysOf(store)).toEqual([]);
  });

  it('are not duplicated when several processes add the task with different `runAt` times', async () => {
    const owners = new Owners();
    await Promise.all([1000, 2000, 3000].map((runAt) => new Tasks(owners.open(), 'jobs').add('a', 1, { runAt })));
    expect(await keysOf(owners.open())).toHaveLength(2);
  });

  it('are deleted when the task is removed during its last attempt', async () => {
    const owners = new Owners();
    const store = owners.open();
    const tasks = new Tasks(store, 'jobs', { maxAttempts: 1 });
    await tasks.add('a', 1);
    void tasks.work(async () => Promise.reject(new Error(`removed: ${await tasks.remove('a')}`)));
    await owners.run(30_000, 1000);
    expect(await keysOf(store)).toEqual([]);
  });
});

describe('a task close to `maxValueBytes`', () => {
  const openSmall = (owners: Owners): CoordinationStore =>
    owners.open({ caps: { ...owners.open().caps, maxValueBytes: 1000 } });

  it('is either rejected by `add`, or gets all its attempts despite a long error', async () => {
    const owners = new Owners();
    const tasks = new Tasks(openSmall(owners), 'jobs', { maxAttempts: 2, retryMs: 10 });
    const added: string[] = [];
    for (let size = 700; size < 1000; size += 20) {
      const adding = tasks.add(`${size}`, 'x'.repeat(size)).then(() => added.push(`${size}`));
      await adding.catch((error: unknown) => expect(error).toMatchObject({ code: 'too-large' }));
    }
    void tasks.work(() => Promise.reject(new Error('é'.repeat(900))));
    await owners.run(1000);
    expect(added).toContain('780');
    expect(await tasks.failed()).toMatchObject(
      added.map((id) => ({ id, attempts: 2, error: expect.stringMatching(/^é+$/) })),
    );
  });

  it('fails without blocking the queue if its record is too large to claim', async () => {
    const owners = new Owners();
    const store = openSmall(owners);
    const tasks = new Tasks(store, 'jobs', { keepFailedMs: 5000 });
    const record = { id: 'full', state: 'waiting', due: 1000, input: 'x'.repeat(930), attempts: 0 };
    await store.put('tasks/jobs/due/0000000000001000/full', 'run');
    await store.put('tasks/jobs/tasks/full', JSON.stringify(record));
    await tasks.add('next', 1, { runAt: 1001 });
    void tasks.work(() => 1);
    await owners.run(1500, 50);
    expect([await tasks.get('full'), await tasks.get('next')]).toMatchObject([{ state: 'failed' }, { state: 'done' }]);
  });
});

it('`split` fails a task whose checkpoint leaves no space to store the number of subtasks', async () => {
  const owners = new Owners();
  const states = new Set<unknown>();
  for (let bytes = 360; bytes < 392; bytes += 2) {
    const store = owners.open({ caps: { ...owners.client().caps, maxValueBytes: 500 } });
    const [tasks, stop] = [new Tasks(store, `jobs${bytes}`, { maxAttempts: 1 }), new AbortController()];
    const handle = async (task: Task): Promise<void> => {
      if (task.id !== 'all' || (await task.gather()) !== null) return;
      await task.checkpoint('x'.repeat(bytes));
      await task.split([1]);
    };
    await tasks.add('all', 0);
    void tasks.work(handle, { signal: stop.signal });
    await owners.run(300);
    stop.abort();
    states.add((await tasks.get('all'))?.state);
  }
  expect([...states]).toEqual(['done', 'failed']);
});
