import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { openConfig, sharedSettings, type ConfigSource } from '../../../src/entries/config.ts';
import { environment, file } from '../../../src/entries/config/node.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { ChangingSource } from './changing-source.ts';

const schema = z.object({ limit: z.number(), extra: z.unknown().optional() });

async function open(sources: ConfigSource[], options = {}) {
  const [clock, onError, log, onChange] = [new VirtualClock(), vi.fn(), vi.fn(), vi.fn()];
  const config = await openConfig({ schema, sources, clock, onError, log, ...options });
  config.subscribe(onChange);
  onTestFinished(() => config.close());
  return { clock, config, onError, log, onChange };
}

it.each<[string, () => unknown]>([
  ['bytes', () => Buffer.from('certificate')],
  ['an instance of a class', () => new URL('https://shop.example')],
  ['a new token at each read', vi.fn().mockImplementation(() => ({ token: tokens++ }))],
])('a change is applied beside a source that returns %s', async (_, extra) => {
  const limits = new ChangingSource({ limit: 1 });
  const { clock, config } = await open([{ name: 'vault', read: () => ({ values: { extra: extra() } }) }, limits]);
  limits.change({ limit: 2 });
  await clock.run(60_000);
  expect(config.value.limit).toBe(2);
  expect(limits.reads).toBeLessThan(12);
});
let tokens = 0;

it.each([
  ['polled', 1, undefined],
  ['watched', 2, new ChangingSource({})],
])('a %s source that issues new credentials at each read is applied after %i reads', async (_, reads, watched) => {
  let issued = 0;
  const vault: ConfigSource = {
    name: 'vault',
    read: () => ({ values: { limit: issued++ } }),
    watch: (listener) => watched?.watch(listener) ?? (() => {}),
  };
  const { clock, config } = await open([vault], watched === undefined ? { refreshMs: 60_000 } : {});
  watched?.change({});
  await clock.run(90_000);
  expect([config.value.limit, issued]).toEqual([reads, reads + 1]);
});

it('a poll that finds the same bytes is no change', async () => {
  const read = () => ({ values: { limit: 1, extra: Buffer.from('certificate') } });
  const { clock, onChange } = await open([{ name: 'vault', read }], { refreshMs: 1000 });
  await clock.run(5000);
  expect(onChange).not.toHaveBeenCalled();
});

it('a source may change its object in place', async () => {
  const values = { limit: 1 };
  const source = new ChangingSource(values);
  const { clock, config } = await open([source]);
  source.change(Object.assign(values, { limit: 2 }));
  await clock.run(200);
  expect(config.value.limit).toBe(2);
});

it('a source that cannot be read is reported once, and retried with a backoff until it answers', async () => {
  const source = new ChangingSource({ limit: 1 });
  const { clock, config, onError } = await open([source]);
  source.change(new Error('503'));
  await clock.run(600_000);
  expect(source.reads).toBeLessThan(20);
  source.said = { limit: 2 };
  await clock.run(60_000);
  expect([config.value.limit, config.status().error, onError.mock.calls.length]).toEqual([2, null, 1]);
});

describe('`reload` of shared settings', () => {
  async function openShared(get: () => Promise<{ version: number; value: object }>) {
    const first = { version: 1, value: { limit: 1 } };
    async function* watch() {
      yield first;
      await new Promise(() => {});
    }
    const opened = await open([sharedSettings({ get: vi.fn(get).mockResolvedValueOnce(first), watch } as never)]);
    await opened.clock.run(1000);
    return opened;
  }

  it('sees a change that the watch has not delivered yet', async () => {
    const { config } = await openShared(async () => ({ version: 2, value: { limit: 2 } }));
    expect((await config.reload()).limit).toBe(2);
  });

  it('uses the last delivered version while the store is silent', async () => {
    const { config, clock } = await openShared(() => new Promise(() => {}));
    expect((await Promise.all([config.reload(), clock.run(3000)]))[0].limit).toBe(1);
  });
});

describe('a file', () => {
  async function write(name: string, text: string) {
    const path = join(await temporaryDirectory(), name);
    writeFileSync(path, text);
    return path;
  }

  it('announces only its own changes, and not those of a log file beside it', async () => {
    const path = await write('.env', 'LIMIT=1\n');
    const [source, changed] = [file(path), vi.fn()];
    onTestFinished(source.watch!({ changed, failed() {} }));
    await source.read({ signal: new AbortController().signal });
    for (let line = 0; line < 20; line++)
      await new Promise((done) => setImmediate(done, appendFileSync(`${path}.log`, 'GET\n')));
    appendFileSync(path, 'EXTRA=2\n');
    await expect.poll(() => changed.mock.calls.length).toBe(1);
  });

  it('is not used for as long as it keeps changing', async () => {
    const path = await write('.env', 'LIMIT=0\n');
    const [source, growing] = [file(path), { size: 0 }];
    const read: ConfigSource['read'] = async (options) => {
      const layer = await source.read(options);
      if (growing.size < 15) writeFileSync(path, `LIMIT=${++growing.size}\n`);
      return layer;
    };
    await using config = await openConfig({ schema, sources: [{ name: 'file', read }], settleMs: 0, refreshMs: 1 });
    expect(await new Promise((resolve) => config.subscribe(resolve))).toEqual({ limit: 15 });
  });
});

describe('an environment without a prefix', () => {
  const openOn = (variables: Record<string, string>) => open([environment({ prefix: '', variables })]);

  it('ignores the problems of variables that the schema never reads', async () => {
    const { config } = await openOn({ LIMIT: '1', no_proxy: 'a', NO_PROXY: 'a', PS1: '${PWD##*/}', A: '1', A__B: '2' });
    expect(config.value).toEqual({ limit: 1 });
  });

  it.each<Record<string, string>>([
    { LIMIT: '1', limit: '2' },
    { BROKEN: '${missing}', LIMIT: '1', EXTRA: '${broken}' },
  ])('still rejects those that a setting depends on: %j', async (variables) => {
    await expect(openOn(variables)).rejects.toMatchObject({ code: 'invalid-config' });
  });
});
