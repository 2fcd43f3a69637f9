import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defaults, openConfig, sharedSettings } from '../../../src/entries/config.ts';
import { Settings, type CoordinationStore } from '../../../src/entries/coordination.ts';
import { Owners } from '../coordination/owners.ts';

const schema = z.object({ discount: z.number().max(50), port: z.number() });

const settingsOf = (store: CoordinationStore): Settings<object> =>
  new Settings<object>(store, 'shop', { initial: { discount: 0 } });

describe('shared settings', () => {
  it('an update reaches every process, and an invalid update is reported with its version', async () => {
    const owners = new Owners();
    const open = () =>
      openConfig({
        schema,
        sources: [defaults({ port: 1 }), sharedSettings(settingsOf(owners.open()))],
        clock: owners.clock,
      });
    const configs = [await open(), await open()];
    const settings = settingsOf(owners.open());
    await settings.set({ discount: 10 });
    await owners.clock.run(1000);
    expect(configs.map(({ value }) => value)).toEqual([
      { discount: 10, port: 1 },
      { discount: 10, port: 1 },
    ]);
    await settings.set({ discount: 100 });
    await owners.clock.run(1000);
    expect(configs[0]!.value.discount).toBe(10);
    expect(String(configs[0]!.status().error)).toContain('discount (shared settings, version 2): ');
    for (const config of configs) await config.close();
  });

  it('the last values are kept while the store is down, and other sources still reload', async () => {
    const owners = new Owners();
    let port = 1;
    let isDown = false;
    const settings = settingsOf(owners.open());
    const store = {
      get: (options: { readonly signal: AbortSignal }) =>
        isDown ? Promise.reject(new Error('away')) : settings.get(options),
      watch: (options: { readonly signal: AbortSignal }) => settings.watch(options),
    };
    const sources = [{ name: 'port', read: () => ({ values: { port } }) }, sharedSettings(store)];
    const config = await openConfig({ schema, sources, clock: owners.clock });
    await owners.clock.run(1000);
    isDown = true;
    port = 2;
    expect(await config.reload()).toEqual({ discount: 0, port: 2 });
    await config.close();
    await owners.clock.run(1);
  });

  it('a failed watch is reported, and later reloads read from the store', async () => {
    const errors: unknown[] = [];
    const store = {
      get: () => Promise.resolve({ version: 1, value: { discount: 1 } }),
      async *watch() {
        yield { version: 2, value: { discount: 2 } };
        throw new Error('no watches');
      },
    };
    const sources = [defaults({ port: 1 }), sharedSettings(store)];
    const config = await openConfig({ schema, sources, onError: (error) => errors.push(error) });
    await config.reload();
    expect(errors).toEqual([new Error('no watches')]);
    expect(config.value.discount).toBe(1);
    await config.close();
  });
});
