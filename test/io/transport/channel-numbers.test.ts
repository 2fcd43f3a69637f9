import { expect, it } from 'vitest';
import { ChannelNumbers, type NumberedPort } from '../../../src/io/transport/stream/channel-numbers.js';

const port = (hasListener: boolean): NumberedPort => ({ number: 0, hasListener }) as NumberedPort;

it('a channel with a listener keeps its number while many without one come and go', () => {
  const numbers = new ChannelNumbers();
  const kept = numbers.of(port(true));
  expect(Array.from({ length: 600 }, () => numbers.of(port(false)))).not.toContain(kept);
});
