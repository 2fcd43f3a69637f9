import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { ConfigError, openConfig, type ConfigSource } from '../../../src/entries/config.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ChangingSource } from './changing-source.ts';

const schema = z.object({ limit: z.number() });

it('a source that announces a change between all reads is still applied', async () => {
  const [clock, source] = [new VirtualClock(), new ChangingSource({ limit: 0 })];
  await using config = await openConfig({ schema, sources: [source], clock });
  for (let limit = 1; limit <= 200; limit++) {
    source.change({ limit });
    await clock.run(50);
  }
  expect(config.value.limit).toBeGreaterThan(0);
});

it('a polled source that cannot be parsed in only one read is not reported', async () => {
  const [clock, onError] = [new VirtualClock(), vi.fn()];
  let reads = 0;
  const source: ConfigSource = {
    name: 'polled',
    read() {
      if (++reads === 2) throw new ConfigError([{ setting: '', message: 'is half-written', place: 'polled' }]);
      return { values: { limit: reads === 1 ? 1 : 2 } };
    },
  };
  await using config = await openConfig({ schema, sources: [source], clock, onError, refreshMs: 1000 });
  await clock.run(5000);
  expect([config.value.limit, onError.mock.calls]).toEqual([2, []]);
});
