import { expect, it } from 'vitest';
import { ChannelNumbers, type NumberedChannel } from '../../src/transport/stream/channel-numbers.ts';

const channel = (hasListener: boolean): NumberedChannel => ({ number: 0, hasListener }) as NumberedChannel;

it("a channel with a listener keeps its number while other channels' numbers are recycled", () => {
  const numbers = new ChannelNumbers();
  const kept = numbers.withNumber(channel(true)).number;
  expect(Array.from({ length: 600 }, () => numbers.withNumber(channel(false)).number)).not.toContain(kept);
});

it('`ChannelNumbers` reuses numbers round-robin when all 255 belong to channels with listeners', () => {
  const numbers = new ChannelNumbers();
  const channels = Array.from({ length: 257 }, () => channel(true));
  expect(channels.map((one) => numbers.withNumber(one).number).slice(-3)).toEqual([255, 1, 2]);
  expect(numbers.withNumber(channels[0]!).number).toBe(3);
});
