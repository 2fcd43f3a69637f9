import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, it, onTestFinished } from 'vitest';
import { World } from './world.ts';

/** Collects the events of a tracing channel, adding `fields` to each as a tracer would. */
function listen(name: string, fields: object = {}): object[] {
  const events: object[] = [];
  const take = (event: unknown) => void events.push(Object.assign(event as object, fields));
  subscribe(`tracing:quorate:${name}`, take);
  onTestFinished(() => void unsubscribe(`tracing:quorate:${name}`, take));
  return events;
}

it('the trace context propagates from `add` to the runs of the job and all its descendants', async () => {
  const adds = listen('job-add:start', { traceparent: 'trace' });
  const runs = listen('job-run:start');
  const queue = new World().open().queue('q');
  await queue.add(1, { id: 'a', children: [queue.child(2, { children: [queue.child(3)] })] });
  queue.work(({ input }) => input);
  expect(await queue.result('a')).toBe(1);
  expect(adds).toMatchObject([{ queue: 'q', ids: ['a'] }]);
  expect(runs).toMatchObject([3, 2, 1].map((result) => ({ attempt: 1, traceparent: 'trace', result })));
});

it('an aborted attempt is traced as failed, even if its handler returns', async () => {
  const failures = listen('job-run:error');
  const world = new World();
  const queue = world.open().queue('q', { timeoutMs: 10, maxAttempts: 1 });
  await queue.add(1, { id: 'a' });
  queue.work(() => world.sleep(20));
  await world.run(30);
  expect(failures).toMatchObject([{ id: 'a', error: { code: 'timeout' } }]);
});
