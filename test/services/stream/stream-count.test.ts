import { expect, it } from 'vitest';
import { memoryStreams } from '../../../src/entries/stream.ts';
import { RECLAIM_MS } from '../../../src/services/stream/embedded/service.ts';
import { canCreateStream } from '../../../src/services/stream/stream-count.ts';
import { bareMember, LAYOUT } from './embedded/bare-member.ts';

const names = (count: number, suffix = '') => Array.from({ length: count }, (_, n) => `${n}${suffix}`);

it.each([
  [999, 10_000, [true, false]],
  [1000, 9999, [false, true]],
  [1000, 0, [false, true]],
])('`canCreateStream` counts %i streams and %i dead-letter streams against separate limits', (own, dead, expected) => {
  const streams = new Map([...names(own), ...names(dead, '.g.dead')].map((name) => [name, null]));
  expect(['s', 's.g.dead'].map((name) => canCreateStream(name, streams))).toEqual(expected);
});

it('the memory engine accepts a dead-letter stream at the 1,000-stream limit', async () => {
  await using streams = memoryStreams();
  for (const name of [...names(1000), '0.g.dead']) await streams.engine.open({ ...LAYOUT, name });
  await expect(streams.engine.open(LAYOUT)).rejects.toThrow('there may be 1000 streams;');
});

it('a dead-letter stream can be created at the stream limit', async () => {
  const { clock, engine, info, machine, node } = await bareMember();
  for (const name of names(999)) machine.state.streams.set(name, machine.state.find(info));
  await expect(engine.open({ ...LAYOUT, name: 'more' })).rejects.toThrow('there may be 1000 streams;');
  await engine.open({ ...LAYOUT, name: 's.g.dead' });
  expect(node.propose.mock.calls.map(([command]) => command[1])).toEqual([1, 1, 1, 2]);
  await clock.run(RECLAIM_MS);
  await engine.open({ ...LAYOUT, maxBytes: 1e6 });
  await clock.run(RECLAIM_MS);
  expect(node.snapshot).toHaveBeenCalledOnce(); // so that 0.2.0 can start from the snapshot
});
