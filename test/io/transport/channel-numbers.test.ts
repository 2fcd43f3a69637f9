import { expect, it } from 'vitest';
import { ChannelNumbers, type NumberedPort } from '../../../src/io/transport/stream/channel-numbers.js';

const port = (hasListener: boolean): NumberedPort => ({ number: 0, hasListener }) as NumberedPort;

it("a channel with a listener keeps its number while other channels' numbers are recycled", () => {
  const numbers = new ChannelNumbers();
  const kept = numbers.numberOf(port(true));
  expect(Array.from({ length: 600 }, () => numbers.numberOf(port(false)))).not.toContain(kept);
});

it('`ChannelNumbers` reuses numbers round-robin when all 255 belong to channels with listeners', () => {
  const numbers = new ChannelNumbers();
  const ports = Array.from({ length: 257 }, () => port(true));
  expect(ports.map((one) => numbers.numberOf(one)).slice(-3)).toEqual([255, 1, 2]);
  expect(numbers.numberOf(ports[0]!)).toBe(3);
});
