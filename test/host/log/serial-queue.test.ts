import { describe, expect, it } from 'vitest';
import { SerialQueue } from '../../../src/host/log/serial-queue.ts';

/** Returns a promise with its `resolve` and `reject` functions. */

async function flushMicrotasks(): Promise<void> {
  for (let turn = 0; turn < 10; turn++) await Promise.resolve();
}

function setup(): { jobs: SerialQueue; done: string[]; failures: unknown[]; note: (text: string) => () => void } {
  const [done, failures]: [string[], unknown[]] = [[], []];
  const note = (text: string) => () => void done.push(text);
  return { jobs: new SerialQueue((error) => failures.push(error)), done, failures, note };
}

describe('SerialQueue', () => {
  it('runs synchronous jobs at once, without a turn of the event loop', () => {
    const { jobs, done, note } = setup();
    jobs.run(note('1'));
    jobs.run(note('2'));
    expect(done).toEqual(['1', '2']);
  });

  it('runs a nested job after the current job, without recursion', () => {
    const { jobs, done, note } = setup();
    jobs.run(() => {
      jobs.run(note('second'));
      done.push('first');
    });
    expect(done).toEqual(['first', 'second']);
    let left = 100_000;
    const again = (): void => {
      if (left-- > 0) jobs.run(again);
    };
    jobs.run(again);
    expect(left).toBe(-1);
  });

  it('waits for an async job before running the next job', async () => {
    const { jobs, done, note } = setup();
    const { promise, resolve } = Promise.withResolvers<void>();
    jobs.run(() => promise);
    jobs.run(note('2'));
    jobs.run(note('3'));
    await flushMicrotasks();
    expect(done).toEqual([]);
    resolve();
    await flushMicrotasks();
    expect(done).toEqual(['2', '3']);
  });

  it('runs jobs synchronously again after an async job settles', async () => {
    const { jobs, done, note } = setup();
    jobs.run(() => Promise.resolve());
    await flushMicrotasks();
    jobs.run(note('now'));
    expect(done).toEqual(['now']);
  });

  it.each([
    [
      'throws',
      () => {
        throw new Error('broken');
      },
    ],
    ['rejects', () => Promise.reject(new Error('broken'))],
  ])('reports a job that %s once, and runs no further jobs', async (_, job) => {
    const { jobs, done, failures, note } = setup();
    jobs.run(job);
    jobs.run(note('late'));
    jobs.run(job);
    await flushMicrotasks();
    jobs.run(note('later'));
    await flushMicrotasks();
    expect(done).toEqual([]);
    expect(failures).toEqual([new Error('broken')]);
  });

  it('reports a job that throws after an async job', async () => {
    const { jobs, failures } = setup();
    jobs.run(() => Promise.resolve());
    jobs.run(() => {
      throw new Error('broken');
    });
    await flushMicrotasks();
    expect(failures).toEqual([new Error('broken')]);
  });

  it('drops queued and later jobs once closed', async () => {
    const { jobs, done, failures, note } = setup();
    const { promise, resolve } = Promise.withResolvers<void>();
    jobs.run(() => promise);
    jobs.run(note('2'));
    jobs.close();
    jobs.run(note('3'));
    resolve();
    await flushMicrotasks();
    expect(done).toEqual([]);
    expect(failures).toEqual([]);
  });

  it('does not report a job that fails after `close()`', async () => {
    const { jobs, failures } = setup();
    const { promise, reject } = Promise.withResolvers<void>();
    jobs.run(() => promise);
    jobs.close();
    reject(new Error('late'));
    await flushMicrotasks();
    expect(failures).toEqual([]);
  });
});
