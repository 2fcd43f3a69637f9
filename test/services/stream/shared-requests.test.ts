import { expect, it, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { SharedRequests } from '../../../src/services/stream/shared-requests.ts';
import { unavailable, range } from '../jobs/world.ts';
import { World } from './world.ts';

function open() {
  const clock = new VirtualClock();
  const shared = new SharedRequests();
  let count = 0;
  const request = vi.fn((signal: AbortSignal) => sleep(clock, 10, signal).then(() => ++count));
  const ask = (caller = new AbortController()) => shared.ask('q', caller.signal, request).catch(() => 'failed');
  return { clock, request, ask };
}

it('callers that arrive while a request is in flight share the next request', async () => {
  const { clock, ask } = open();
  const answers = [ask(), ask()];
  for (const ms of [3, 3, 6, 3]) {
    await clock.run(ms);
    answers.push(ask());
  }
  await clock.run(50);
  expect(await Promise.all(answers)).toEqual([1, 1, 2, 2, 3, 3]);
});

it('a shared request is aborted only after all its callers have aborted', async () => {
  const { clock, request, ask } = open();
  const callers = range(3).map(() => new AbortController());
  for (const caller of callers) void ask(caller);
  const aborted = [];
  await clock.run(1);
  for (const caller of callers) {
    caller.abort();
    await clock.run(1);
    aborted.push(request.mock.lastCall![0].aborted);
  }
  expect(aborted).toEqual([false, false, true]);
});

it('a shared request covers the partitions of its own callers only', async () => {
  const shared = new SharedRequests();
  const ask = (...partitions: number[]) =>
    shared.ask('q', new AbortController().signal, async (_, all) => all, partitions);
  expect((await Promise.all([ask(1), ask(5, 1), ask(3)]))[0]).toEqual([1, 5, 3]);
  expect(await ask(2)).toEqual([2]);
});

it("concurrent `waitFor` calls share requests, and query only the position's partition", async () => {
  const world = new World();
  const boundsOf = vi.fn(async () => ({ start: 0, end: 1 }));
  const stream = world.open({ boundsOf }).stream('s', { partitions: 8 });
  const { position } = await world.end(stream.append({ key: 'k', data: 1 }));
  const group = stream.group('g');
  await world.end(group.seek('end'));
  const list = vi.spyOn(world.store, 'list');
  const get = vi.spyOn(world.store, 'get');
  await world.end(Promise.all(range(3).map(() => group.waitFor(position))));
  expect([boundsOf, get, list].map(({ mock }) => mock.calls.length)).toEqual([1, 2, 0]);
  await world.end(group.untilCaughtUp());
  expect(list).toHaveBeenCalledOnce();
});

it('a failed request does not fail the callers of the next request', async () => {
  const { clock, request, ask } = open();
  request.mockImplementationOnce(() => sleep(clock, 10).then(() => Promise.reject(unavailable())));
  const first = ask();
  await clock.run(1);
  const second = ask();
  await clock.run(50);
  expect([await first, await second]).toEqual(['failed', 1]);
});
