import { expect, it, vi } from 'vitest';
import { openApp, type App } from '../../src/entries/app.ts';
import { Mutex } from '../../src/entries/coordination.ts';
import { catchWarnings } from '../support/warnings.ts';

const typo: object = { typo: 1 };

it.each<[string, (app: App) => unknown]>([
  ['queue', ({ jobs }) => jobs.queue('q', typo)],
  ['keep', ({ jobs }) => jobs.queue('q', { keep: typo })],
  ['add', ({ jobs }) => jobs.queue('q').add(1, typo)],
  ['work', ({ jobs }) => jobs.queue('q').work(() => {}, typo)],
  ['stream', ({ streams }) => streams.stream('s', typo)],
  ['append', ({ streams }) => streams.stream('s').append({ data: 1 }, typo)],
  ['a record', ({ streams }) => streams.stream('s').append({ data: 1, ...typo })],
  ['consume', ({ streams }) => streams.stream('s').consume('g', () => {}, typo)],
  ['put', ({ store }) => store.put('k', 'v', typo)],
  ['lock', async ({ store }) => (await new Mutex(store, 'm').lock(typo)).release()],
  ['ready', (app) => app.ready(typo)],
])("logs an unknown option of %s once, to the app's logger", async (call, act) => {
  const [log, ofProcess] = [vi.fn(), catchWarnings()];
  await using app = await openApp('memory:', { log });
  await act(app);
  await act(app);
  expect(log.mock.calls).toEqual([
    ['warn', expect.stringContaining(`typo is not an option of ${call},`), { code: 'unknown-option' }],
  ]);
  expect(ofProcess).toEqual([]);
});
