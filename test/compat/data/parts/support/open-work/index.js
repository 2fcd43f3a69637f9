// An app that was killed with unfinished work, which uses the stored fields that 0.4.0 added. Each subject in this
// folder has `make`, `check`, and in `stored` the names that its raw data must contain.
import { openApp } from 'quorate/app';
import { assertStored } from '../stored-format.js';
import { KEEP_MS } from '../tools.js';
import * as jobs from './jobs.js';
import * as sagas from './sagas.js';
import * as schedule from './schedule.js';
import * as sql from './sql.js';
import * as store from './store.js';
import * as streams from './streams.js';

const SUBJECTS = { jobs, sagas, schedule, sql, store, streams };

/**
 * Defines the part for one engine.
 *
 * @param start - starts an empty engine, which has `url`, `dump(folder)` and `load(folder)`, and may have its own
 *   `open(options)`
 * @param options - `without`: subjects that the engine lacks. `stored`: further names that its data must contain. The
 *   subjects get the rest.
 */
export function openWorkIn(start, { without = [], stored = [], ...options } = {}) {
  const subjects = Object.entries(SUBJECTS).filter(([name]) => !without.includes(name));
  const appOptions = without.includes('sagas') ? {} : { coordinator: { keepMs: KEEP_MS, leaseMs: 6000 } };
  const open = (engine) => engine.open?.(appOptions) ?? openApp(engine.url, appOptions);
  return {
    async make(folder) {
      const engine = await start();
      const earlier = await open(engine);
      await schedule.prepare(earlier);
      await earlier.close();
      const app = await open(engine);
      const makeOne = async ([name, { make }]) => [name, await make(app, { ...options, url: engine.url })];
      const expected = Object.fromEntries(await Promise.all(subjects.map(makeOne)));
      await engine.dump(folder);
      assertStored(folder, [...stored, ...subjects.flatMap(([, subject]) => subject.stored)]);
      return expected;
    },
    async check(folder, expected) {
      const engine = await start();
      await engine.load(folder);
      const app = await open(engine);
      await Promise.all(subjects.map(([name, { check }]) => check(app, expected[name])));
    },
  };
}
