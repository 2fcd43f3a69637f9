import { describe, expect, it } from 'vitest';
import { never, range, World } from './world.ts';

const MIB = 1024 ** 2;

describe('add', () => {
  it('buffers at most 128 MiB of unsent inputs per process', async () => {
    const [world, controller] = [new World(), new AbortController()];
    const queue = world.open({ add: never }).queue('q');
    const children = [queue.child('x'.repeat(MIB - 2))];
    const waiting = Promise.allSettled(
      range(128).map(() => queue.add(undefined, { children, signal: controller.signal })),
    );
    const more = queue.add(1, { signal: controller.signal });
    controller.abort();
    await expect(more).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
    expect((await waiting).at(-1)).toMatchObject({ reason: { name: 'AbortError' } });
  });

  it('buffers at most 100 full batches per process', async () => {
    const [world, controller] = [new World(), new AbortController()];
    const queue = world.open({ add: never }).queue('q');
    const children = range(999).map((n) => queue.child(n));
    const waiting = Promise.allSettled(range(100).map(() => queue.add(0, { children, signal: controller.signal })));
    await expect(queue.add(1)).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
    controller.abort();
    expect((await waiting).at(-1)).toMatchObject({ reason: { name: 'AbortError' } });
  });
});

describe('job.children', () => {
  it('returns up to 128 MiB of results, and throws `too-large` beyond that', async () => {
    const outcome = '{}'.padEnd(1024 ** 2);
    const queue = new World().open({ childOutcomes: async () => [{ state: 'done', outcome }] }).queue('q');
    const codeOf = (error: unknown) => (error as { code: string }).code;
    queue.work((job) => job.children().then(({ length }) => length, codeOf), { concurrency: 200 });
    const gather = async (count: number) =>
      queue.result((await queue.add(0, { children: range(count).map((n) => queue.child(n)) })).id);
    expect([await gather(128), await gather(129)]).toEqual([128, 'too-large']);
  });
});

describe('result', () => {
  it('allows at most 10,000 waiting callers, and rejects them on close', async () => {
    const jobs = new World().open();
    const queue = jobs.queue('q');
    await queue.add(1, { id: 'a' });
    const waiting = Promise.allSettled(range(10_000).map(() => queue.result('a')));
    await expect(queue.result('a')).rejects.toMatchObject({ code: 'overloaded' });
    await jobs.close();
    expect((await waiting).at(-1)).toMatchObject({ reason: { code: 'closed' } });
  });
});
