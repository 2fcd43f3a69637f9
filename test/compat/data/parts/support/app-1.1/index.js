// An app that was killed, whose data has the stored fields that 1.1.0 added. Each subject in this folder has `make`,
// `check`, and in `stored` the names that its raw data must contain. No check depends on the age of the data.
import { openApp } from 'quorate/app';
import { assertStored } from '../stored-format.js';
import { KEEP_MS } from '../tools.js';
import * as cancellations from './cancellations.js';
import * as children from './children.js';
import * as completions from './completions.js';
import * as debts from './debts.js';
import * as failures from './failures.js';
import * as groups from './groups.js';

const SUBJECTS = { cancellations, children, completions, debts, failures, groups };

/** Resolves with the app, and with the second argument of the subjects: `url`, `redis` and the sagas' `problems`. */
async function open(engine) {
  const problems = [];
  const coordinator = { keepMs: KEEP_MS, onError() {}, onProblem: (problem) => void problems.push(problem) };
  const options = engine.redis ? {} : { coordinator };
  const app = await (engine.open?.(options) ?? openApp(engine.url, options));
  return [app, { url: engine.url, redis: engine.redis, problems }];
}

/**
 * Defines the part for one engine.
 *
 * @param start - starts an empty engine, which has `url`, `dump(folder)` and `load(folder)`, and may have its own
 *   `open(options)`
 * @param without - the subjects that the engine lacks
 */
export function newFieldsIn(start, without = []) {
  const subjects = Object.entries(SUBJECTS).filter(([name]) => !without.includes(name));
  return {
    async make(folder) {
      const engine = await start();
      const [app, context] = await open(engine);
      const makeOne = async ([name, { make }]) => [name, await make(app, context)];
      const expected = Object.fromEntries(await Promise.all(subjects.map(makeOne)));
      await engine.dump(folder);
      assertStored(
        folder,
        subjects.flatMap(([, { stored }]) => stored),
      );
      return expected;
    },
    async check(folder, expected) {
      const engine = await start();
      await engine.load(folder);
      const [app, context] = await open(engine);
      await Promise.all(subjects.map(([name, { check }]) => check(app, expected[name], context)));
    },
  };
}
