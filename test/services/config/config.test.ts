import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import {
  defaults,
  openConfig,
  type Config,
  type ConfigOptions,
  type ConfigSource,
  type ConfigValues,
} from '../../../src/entries/config.ts';
import { busyClock } from '../../support/busy-clock.ts';
import { ChangingSource } from './changing-source.ts';
import { CountingClock } from './counting-clock.ts';

const schema = z.object({
  port: z.number().max(65_535),
  database: z.object({ host: z.string(), url: z.string().optional() }).optional(),
});
type Shop = z.infer<typeof schema>;

interface Fixture {
  readonly config: Config<Shop>;
  readonly clock: CountingClock;
  readonly errors: unknown[];
  readonly seen: Shop[];
}

async function open(
  sources: readonly ConfigSource[],
  options: Partial<ConfigOptions<typeof schema>> = {},
): Promise<Fixture> {
  const clock = new CountingClock(0, 1_700_000_000_000);
  const errors: unknown[] = [];
  const config = await openConfig({ schema, sources, clock, onError: (error) => errors.push(error), ...options });
  const seen: Shop[] = [];
  config.subscribe((value) => seen.push(value));
  return { config, clock, errors, seen };
}

describe('a config', () => {
  it('takes each setting from the last source that defines it', async () => {
    const low = defaults({ port: 1, database: { host: 'a', url: 'u' } });
    const { config } = await open([low, defaults({ port: 2 }), defaults({ database: { host: 'b' } })]);
    expect(config.value).toEqual({ port: 2, database: { host: 'b', url: 'u' } });
  });

  it('has a deeply frozen value', async () => {
    const { config } = await open([defaults({ port: 1, database: { host: 'a' } })]);
    expect(Object.isFrozen(config.value) && Object.isFrozen(config.value.database)).toBe(true);
  });

  it('applies a change after it has settled, and notifies subscribers once', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config, clock, seen } = await open([source]);
    source.change({ port: 2 });
    await clock.run(99);
    expect(config.value.port).toBe(1);
    await clock.run(101);
    expect(config.value.port).toBe(2);
    expect(seen).toEqual([{ port: 2 }]);
    expect(config.status()).toMatchObject({ version: 2, changedAt: 1_700_000_000_200, error: null });
  });

  it('ignores the intermediate values of a source that is still changing', async () => {
    const source = new ChangingSource({ port: 1 });
    const { clock, seen } = await open([source]);
    source.change({ port: 2 });
    await clock.run(150);
    source.said = { port: 3 };
    await clock.run(1000);
    expect(seen).toEqual([{ port: 3 }]);
  });

  it('applies a change that arrives during a read', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config, clock } = await open([source]);
    const reloaded = config.reload();
    await Promise.resolve().then(() => {});
    source.change({ port: 2 });
    await reloaded;
    await clock.run(1000);
    expect(config.value.port).toBe(2);
  });

  it('keeps the last valid settings after an invalid change, and reports the error once', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config, clock, errors, seen } = await open([source]);
    source.change({ port: 70_000 });
    await clock.run(1000);
    source.change({ port: 70_000 });
    await clock.run(1000);
    expect(config.value.port).toBe(1);
    expect(errors).toEqual([
      expect.objectContaining({
        code: 'invalid-config',
        message: expect.stringMatching(/: port \(changing\): Too big/),
      }),
    ]);
    expect(config.status()).toMatchObject({ version: 1, error: errors[0] });
    source.change({ port: 1 });
    await clock.run(1000);
    expect(config.status()).toMatchObject({ version: 1, error: null });
    expect(seen).toEqual([]);
  });

  it('keeps the last good settings while a source cannot be read', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config, clock, errors } = await open([defaults({ port: 0 }), source]);
    source.change(new Error('no disk'));
    await clock.run(1000);
    expect(config.value.port).toBe(1);
    expect(errors).toMatchObject([{ problems: [{ place: 'changing', message: 'no disk' }] }]);
  });

  it('fails to open with invalid settings, leaving no listeners or timers', async () => {
    const source = new ChangingSource({ port: 'many' });
    const clock = new CountingClock();
    await expect(openConfig({ schema, sources: [source], clock })).rejects.toMatchObject({
      code: 'invalid-config',
      problems: [{ setting: 'port', place: 'changing', message: expect.stringContaining('expected number') }],
    });
    expect(source.listeners.size).toBe(0);
    expect(clock.pending.size).toBe(0);
  });

  it('times out on a source that does not respond', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config, clock, errors } = await open([source], { timeoutMs: 5000 });
    source.read = () => new Promise(() => {});
    source.change({});
    await clock.run(10_300);
    expect(errors).toMatchObject([{ problems: [{ place: 'changing', message: expect.stringContaining('5000 ms') }] }]);
    expect(config.value.port).toBe(1);
  });

  it('accepts a response that arrived in time while the event loop was blocked', async () => {
    const time = new CountingClock();
    let arrive = (): void => {};
    const source = new ChangingSource({ port: 1 });
    const { config } = await open([source], { timeoutMs: 5000, clock: busyClock(time, () => arrive()) });
    source.read = () => new Promise((resolve) => (arrive = () => resolve({ values: { port: 2 } })));
    const reloaded = config.reload().catch(() => {});
    await time.run(5000);
    await reloaded;
    expect(config.value.port).toBe(2);
  });

  it('polls its sources every `refreshMs`', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config, clock } = await open([source], { refreshMs: 10_000 });
    source.said = { port: 2 };
    await clock.run(10_200);
    expect(config.value.port).toBe(2);
  });

  it('picks up a change to a variable that is used only in references', async () => {
    let port = '1';
    const variables = { name: 'variables', read: () => ({ values: {}, variables: { PORT: port } }) };
    const { config, clock } = await open([defaults({ port: '${PORT}' }), variables], { refreshMs: 1000 });
    port = '2';
    await clock.run(2000);
    expect(config.value.port).toBe(2);
  });

  it('has one timer at most, and none after closing', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config, clock } = await open([source, new ChangingSource({})], { refreshMs: 10_000 });
    for (let i = 0; i < 10; i++) source.change({ port: i });
    expect(clock.pending.size).toBe(1);
    await config.close();
    await config.close();
    expect(clock.pending.size).toBe(0);
    expect(source.listeners.size).toBe(0);
    await expect(config.reload()).rejects.toMatchObject({ code: 'closed' });
    expect(config.value.port).toBe(1);
  });

  it('serves concurrent `reload` calls with a single immediate read', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config } = await open([source]);
    source.said = { port: 2 };
    const all = await Promise.all(Array.from({ length: 1000 }, () => config.reload()));
    expect(all.every(({ port }) => port === 2)).toBe(true);
    expect(source.reads).toBe(2);
    source.said = { port: -1.5e9, database: 1 };
    await expect(config.reload()).rejects.toMatchObject({ code: 'invalid-config' });
    expect(config.value.port).toBe(2);
  });
});

describe('config edge cases', () => {
  it('reports an error again if the error recurs after a valid change', async () => {
    const source = new ChangingSource({ port: 1 });
    const { config, clock, errors } = await open([source]);
    for (const port of [70_000, 'x', 2, 'x']) {
      source.change({ port });
      await clock.run(1000);
    }
    expect([errors.length, config.value.port, config.status().version]).toEqual([3, 2, 2]);
  });

  it('reads once more when `reload` is called during a read', async () => {
    const answers: ((layer: { values: { port: number } }) => void)[] = [];
    let reads = 0;
    const read: ConfigSource['read'] = () =>
      reads++ === 0 ? { values: { port: 1 } } : new Promise((resolve) => answers.push(resolve));
    const { config, clock } = await open([{ name: 'slow', read }]);
    const reloads = [config.reload()];
    await clock.run(0);
    reloads.push(config.reload(), config.reload());
    for (const port of [2, 3]) {
      answers.shift()!({ values: { port } });
      for (let i = 0; i < 5; i++) await clock.run(0);
    }
    expect([await Promise.all(reloads), reads]).toEqual([[{ port: 2 }, { port: 3 }, { port: 3 }], 3]);
  });

  it('rejects a pending reload on close, without calling `onError`', async () => {
    let reads = 0;
    const read: ConfigSource['read'] = () => (reads++ === 0 ? { values: { port: 1 } } : new Promise(() => {}));
    const { config, clock, errors } = await open([{ name: 'slow', read }]);
    const reload = config.reload().catch((error: unknown) => error);
    await clock.run(0);
    await config.close();
    expect([await reload, errors, config.status().error]).toMatchObject([{ code: 'closed' }, [], null]);
    await expect(config.reload()).rejects.toMatchObject({ code: 'closed' });
  });

  it('compares dates by value when detecting changes', async () => {
    let at = 0;
    const sources = [{ name: 'dates', read: () => ({ values: { at: new Date(at) } }) }];
    await using config = await openConfig({ schema: z.object({ at: z.date() }), sources });
    for (at of [0, 1, 1]) await config.reload();
    expect([config.value.at.getTime(), config.status().version]).toEqual([1, 2]);
  });

  it('does not let `undefined` override an earlier setting', async () => {
    expect((await open([defaults({ port: 1 }), defaults({ port: undefined })])).config.value.port).toBe(1);
  });
});

it('a config lists a newly added unknown setting without incrementing its version', async () => {
  const source = new ChangingSource({ port: 1 });
  const { config } = await open([source]);
  source.said = { port: 1, prot: 2 };
  await config.reload();
  expect(config.status()).toMatchObject({ version: 1, ignored: ['prot (changing)'] });
});

it('a queued reload succeeds even if the reload in flight fails', async () => {
  const source = new ChangingSource({ port: 1 });
  const { config } = await open([source]);
  source.said = new Error('away');
  const failing = config.reload();
  while (source.reads < 2) await Promise.resolve();
  source.said = { port: 2 };
  expect(await Promise.allSettled([failing, config.reload()])).toMatchObject([
    { status: 'rejected' },
    { value: { port: 2 } },
  ]);
});

const anyRecord = z.record(z.string(), z.unknown());

/** Opens a config with `before`, changes its source to `after`, and returns the reloaded settings. */
async function reloadWith(before: ConfigValues, after: ConfigValues): Promise<unknown> {
  const source = new ChangingSource(before);
  await using config = await openConfig({ schema: anyRecord, sources: [source] });
  source.said = after;
  return await config.reload();
}

it('a reload detects an item appended to a list', async () => {
  expect(await reloadWith({ hosts: ['a'] }, { hosts: ['a', 'b'] })).toEqual({ hosts: ['a', 'b'] });
});

it('a reload detects an added setting', async () => {
  expect(await reloadWith({ a: 1 }, { a: 1, b: 2 })).toEqual({ a: 1, b: 2 });
});
