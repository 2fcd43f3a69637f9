import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { checkDisturbances, FaultyNetwork } from '../../../../src/tools/testing/state/network.ts';

it('partitions and isolation cut both directions, until the network reconnects', () => {
  const network = new FaultyNetwork([...'abcd'], new VirtualClock(), () => 0);
  const reached = () => network.ids.map((from) => network.ids.filter((to) => network.canReach(from, to)).join(''));
  network.partition([['a', 'b'], ['c']]);
  expect(reached()).toEqual(['abd', 'abd', 'cd', 'abcd']);
  network.isolate('b');
  expect(reached()).toEqual(['ad', 'b', 'cd', 'acd']);
  network.reconnect();
  expect(reached()).toEqual(Array(4).fill('abcd'));
});

it('a client never gets the id of a member', () => {
  const network = new FaultyNetwork(['client-1', 'client-1-1', 'client-3'], new VirtualClock(), () => 0);
  expect(Array.from({ length: 3 }, () => network.newClientId())).toEqual(['client-1-1-1', 'client-2', 'client-3-1']);
});

async function sentWith(disturbances: Parameters<typeof checkDisturbances>[0]) {
  const clock = new VirtualClock();
  const network = new FaultyNetwork(['a', 'b'], clock, () => 0.5);
  network.disturbances = checkDisturbances(disturbances);
  const receiver = network.transport('b');
  const arrivals: number[] = [];
  const stop = receiver.channel('c').listen({ message: () => void arrivals.push(clock.now()) });
  network.transport('a').channel('c').send('b', 1);
  await clock.run(1);
  const ends = { 'a cut': () => network.isolate('a'), close: () => receiver.close(), 'the end of listening': stop };
  return { clock, arrivals, ends };
}

it.each([
  [{ loss: 0.6 }, []],
  [{ loss: 0.4, duplication: 0.4 }, [0]],
  [{ duplication: 0.6, maxDelayMs: 20 }, [10, 10]],
])('under the network conditions %o, a message arrives at the times %j', async (disturbances, times) => {
  const { clock, arrivals } = await sentWith(disturbances);
  await clock.run(20);
  expect(arrivals).toEqual(times);
});

it.each(['a cut', 'close', 'the end of listening'] as const)(
  'a delayed message does not arrive after %s',
  async (end) => {
    const { clock, arrivals, ends } = await sentWith({ maxDelayMs: 20 });
    await ends[end]();
    await clock.run(20);
    expect(arrivals).toEqual([]);
  },
);
