import { expect, it } from 'vitest';
import { memoryStreams } from '../../../src/entries/stream.ts';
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
  const { engine, info, machine } = await bareMember();
  for (const name of names(999)) machine.state.streams.set(name, machine.state.find(info));
  await expect(engine.open({ ...LAYOUT, name: 'more' })).rejects.toThrow('there may be 1000 streams;');
  expect(await engine.open({ ...LAYOUT, name: 's.g.dead' })).toMatchObject({ name: 's.g.dead' });
});
