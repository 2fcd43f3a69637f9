import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { openConfig, type ConfigSource } from '../../../src/entries/config.ts';
import { ChangingSource } from './changing-source.ts';
import { CountingClock } from './counting-clock.ts';

async function open(...sources: ConfigSource[]) {
  const clock = new CountingClock();
  const config = await openConfig({ schema: z.record(z.string(), z.unknown()), sources, clock, settleMs: 100 });
  onTestFinished(() => config.close());
  const changes: unknown[] = [];
  config.subscribe((value, previous) => changes.push([previous, value]));
  return { clock, config, changes };
}

it('a config applies each small change to a list or group, and reports the previous value', async () => {
  const values = [
    { hosts: ['a', 'b'] },
    { hosts: ['a', 'b', 'c'] },
    { hosts: ['a', 'c', 'b'] },
    { hosts: ['a', 'c'] },
    { hosts: ['a', 'c'], port: 1 },
    { hosts: ['a', 'c'] },
  ];
  const source = new ChangingSource(values[0]!);
  const { clock, config, changes } = await open(source);
  for (const value of values.slice(1)) {
    source.change(value);
    await clock.run(1000);
  }
  expect(changes).toEqual(values.slice(1).map((value, i) => [values[i], value]));
  expect(config.status().version).toBe(values.length);
});

it.each(['watched', 'reloaded'])(
  'a config emits no change when a %s source is briefly empty during a rewrite',
  async (how) => {
    const source = new ChangingSource({ port: 1 });
    const { clock, config, changes } = await open(source);
    for (let i = 0; i < 3; i++) {
      source.change({});
      await clock.run(150);
      source.change({ port: 1 });
      if (how === 'reloaded') await config.reload();
      await clock.run(1000);
    }
    expect(changes).toEqual([]);
  },
);

it('a config watches each of its sources until it is closed', async () => {
  const sources = ['a', 'b', 'c'].map((name) => new ChangingSource({}, name));
  const { clock, config } = await open(...sources);
  for (const source of sources) {
    source.change({ last: source.name });
    await clock.run(1000);
    expect(config.value).toEqual({ last: source.name });
  }
  await config.close();
  expect(sources.map(({ listeners }) => listeners.size)).toEqual([0, 0, 0]);
});
