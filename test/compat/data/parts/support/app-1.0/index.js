// An app that was killed, whose data has the stored fields that 1.0.0 added. Each subject in this folder has `make`,
// `check`, and in `stored` the names that its raw data must contain.
import { openApp } from 'quorate/app';
import { assertStored } from '../stored-format.js';
import { clockFrom, KEEP_MS } from '../tools.js';
import * as groups from './groups.js';
import * as ids from './ids.js';
import * as inboxes from './inboxes.js';
import * as merges from './merges.js';
import * as sagas from './sagas.js';
import * as store from './store.js';

const SUBJECTS = { groups, ids, inboxes, merges, sagas, store };

/**
 * The age that the check gives the record ids, whenever it runs. Given ids are remembered for seven days, and all ids
 * for up to four minutes, so only the digests of given ids can identify a repeat at this age.
 */
const ID_AGE_MS = 3_600_000;

/**
 * Defines the part for one engine.
 *
 * @param start - starts an empty engine, which has `url`, `dump(folder)` and `load(folder)`, and may have its own
 *   `open(options)`
 * @param options - `without`: subjects that the engine lacks. `stored`: further names that its data must contain.
 *   `shiftIds(engine, ms)`: adds to the stored times of the record ids. Without it, the app's clock is shifted.
 */
export function newFieldsIn(start, { without = [], stored = [], shiftIds }) {
  const subjects = Object.entries(SUBJECTS).filter(([name]) => !without.includes(name));
  const coordinator = { keepMs: KEEP_MS, leaseMs: 6000, onError() {} };
  const appOptions = without.includes('sagas') ? {} : { coordinator };
  const open = (engine, options) => engine.open?.(options) ?? openApp(engine.url, options);
  return {
    async make(folder) {
      const engine = await start();
      const app = await open(engine, appOptions);
      const makeOne = async ([name, { make }]) => [name, await make(app, engine.url)];
      const expected = Object.fromEntries(await Promise.all(subjects.map(makeOne)));
      if (engine.open) await engine.dump(folder, () => ids.appendLast(app));
      else await ids.appendLast(app).then(() => engine.dump(folder));
      assertStored(folder, [...stored, ...subjects.flatMap(([, subject]) => subject.stored)]);
      return { ...expected, wallMs: Date.now() };
    },
    async check(folder, expected) {
      const engine = await start();
      await engine.load(folder);
      const wallMs = expected.wallMs + ID_AGE_MS;
      await shiftIds?.(engine, Date.now() - wallMs);
      const app = await open(engine, shiftIds ? appOptions : { ...appOptions, clock: clockFrom(wallMs) });
      await Promise.all(subjects.map(([name, { check }]) => check(app, expected[name])));
    },
  };
}
