import { expect, it, onTestFinished, vi } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { unlessAborted } from '../../../src/core/waiting/index.ts';
import { QuorateError, TimeoutError } from '../../../src/entries/core.ts';
import { counter, defineState } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import type { RetriedCall } from '../../../src/host/sessions/attempts.ts';
import { Watches } from '../../../src/replication/state/watches/watches.ts';

/** Creates a client's `Watches` on a mock member whose result changes with each request. */
function open() {
  const clock = new VirtualClock();
  let value = 0;
  const ask = vi.fn(async (_body: unknown, _options: { signal?: AbortSignal | undefined }) => ({
    digest: String(++value),
    result: { value },
  }));
  const watches = new Watches({
    definition: defineState({ sum: counter() }, {}, { sum: ({ sum }) => sum.value }),
    clock,
    random: () => 0.5,
    callTimeoutMs: 1000,
    maxWatches: 3,
    reporter: new Reporter({}),
    ask,
    currentMember: () => 'a',
    routeChanged: () => new AbortController().signal,
    withRetries: (_, attempt) => attempt(),
  });
  onTestFinished(() => watches.close());
  return { clock, ask, watches };
}

it('opening a watch throws after `close()`', () => {
  const { watches } = open();
  watches.close();
  expect(() => watches.open('sum')).toThrow(expect.objectContaining({ code: 'closed' }));
});

it.each([new Error('bug'), new QuorateError('too-large', 'refused')])(
  'a running watch rejects without retrying on %s',
  async (error) => {
    const { clock, ask, watches } = open();
    const watch = watches.open('sum');
    await watch.next();
    ask.mockRejectedValueOnce(error);
    await Promise.all([expect(watch.next()).rejects.toBe(error), clock.run(100)]);
  },
);

it('a result that arrives after its watch has ended is dropped', async () => {
  const { ask, watches } = open();
  const watch = watches.open('sum');
  ask.mockImplementationOnce(() => watch.return().then(() => ({ digest: 'late', result: { value: 1 } })));
  expect(await watch.next()).toEqual({ done: true });
});

it('the member is probed until the last watch ends', async () => {
  const { clock, ask, watches } = open();
  const all = [1, 2, 3].map(() => watches.open('sum'));
  await all[0]!.next();
  const probes = [];
  for (const watch of all) {
    ask.mockClear();
    await watch.return();
    await clock.run(1500);
    probes.push(ask.mock.calls.length);
  }
  expect(probes).toEqual([1, 1, 0]);
});

it('a watch resends its request when its member does not answer a probe', async () => {
  const { clock, ask, watches } = open();
  const watch = watches.open('sum');
  await watch.next();
  ask.mockImplementationOnce((_, { signal }) => unlessAborted(new Promise<never>(() => {}), signal));
  ask.mockRejectedValueOnce(new TimeoutError('the probe', 1));
  const next = vi.fn();
  void watch.next().then(next);
  await clock.run(5000);
  expect(next).toHaveBeenCalledWith({ done: false, value: 2 });
});

it.each(['late', 'newer'] as const)(
  'a watch that has repeated its request cancels the other request if the %s one is answered first',
  async (first) => {
    const { clock, ask, watches } = open();
    const answers = { late: Promise.withResolvers<unknown>(), newer: Promise.withResolvers<unknown>() };
    const cancelled: string[] = [];
    ask.mockImplementationOnce(((_: unknown, { signal }: { signal: AbortSignal }, call: RetriedCall) => {
      call.trackLate({ to: 'a', answer: answers.late.promise, cancel() {}, release: () => cancelled.push('late') });
      signal.addEventListener('abort', () => cancelled.push('newer'));
      return unlessAborted(answers.newer.promise, signal);
    }) as never);
    const next = watches.open('sum').next();
    await clock.run(10);
    answers[first].resolve({ digest: first, result: { value: first } });
    expect(await next).toEqual({ done: false, value: first });
    expect(cancelled).toContain(first === 'late' ? 'newer' : 'late');
  },
);
