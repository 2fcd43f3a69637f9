import { readdirSync, readFileSync } from 'node:fs';
import { SLOW_FILES } from './slow-files.js';

/**
 * Which tests run. `quick` is `npm test`: it sees no server, so it does the same on every machine. `system` is the rest: real
 * servers, examples, guides, packaging and slow files. `all` is both, each file once.
 */
export type Suite = 'quick' | 'system' | 'all';

const SYSTEM_FILE = /\.system\.test\.ts$|^(examples|tooling|released|attacks)\//;
/** These only read files, and tell at once of a passage or a name that has moved. */
const QUICK_TOOLING = /^tooling\/(lockfiles|missing-options|manual|mutants|suites)\.test\.ts$/;
/** A quick file with such an import has more cases where servers are installed. */
const ASKS_FOR_SERVERS = /\/(installed|databases)\.js';/;

const folder = new URL('./', import.meta.url);

/** The suite that `TEST_SUITE` names. */
export function suiteOf(name = 'quick'): Suite {
  if (name === 'quick' || name === 'system' || name === 'all') return name;
  throw new Error(`TEST_SUITE is "${name}"; choose one of: quick, system, all`);
}

/** The test files of a suite, relative to the project. */
export function filesOf(suite: Suite): string[] {
  return filesIn('')
    .filter((file) => file.endsWith('.test.ts') && isIn(suite, file))
    .map((file) => `test/${file}`);
}

function filesIn(path: string): string[] {
  return readdirSync(new URL(`./${path}`, folder), { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .flatMap((entry) => (entry.isDirectory() ? filesIn(`${path}${entry.name}/`) : [`${path}${entry.name}`]));
}

function isIn(suite: Suite, file: string): boolean {
  if (suite === 'all') return true;
  const isQuick = (!SYSTEM_FILE.test(file) && !SLOW_FILES.includes(file)) || QUICK_TOOLING.test(file);
  if (suite === 'quick') return isQuick;
  return !isQuick || ASKS_FOR_SERVERS.test(readFileSync(new URL(file, folder), 'utf8'));
}
