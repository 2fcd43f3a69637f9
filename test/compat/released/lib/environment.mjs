// Paths and settings of a run: the repository, installed packages, and temporary projects that import them.
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder `test/compat/released`. */
export const RELEASED = fileURLToPath(new URL('..', import.meta.url));

/** The root of the repository. */
export const CHECKOUT = resolve(RELEASED, '../../..');

/** Whether `TEST_BUDGET` selects the thorough run. */
export const IS_THOROUGH = process.env.TEST_BUDGET === 'thorough';

/** Prints the message and exits with code 2, for invalid arguments or input. */
export function exitWithUsageError(message) {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}

/** The path of the quorate package. `folder` is either a project that has it installed, or the package itself. */
export function findPackage(folder) {
  const found = [join(folder, 'node_modules/quorate'), folder].map((path) => resolve(path)).find(isQuorate);
  return found ?? exitWithUsageError(`quorate is not installed in ${folder}: run "npm install PATH-OF-THE-TGZ" there`);
}

/** The package.json of a folder. */
export function manifestOf(folder) {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

function isQuorate(folder) {
  return existsSync(join(folder, 'package.json')) && manifestOf(folder).name === 'quorate';
}

const temporaries = [];
process.on('exit', () =>
  temporaries.forEach((folder) => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })),
);

/** Creates a folder that is removed when the process exits. */
export function temporaryFolder() {
  temporaries.push(mkdtempSync(join(tmpdir(), 'quorate-released-')));
  return temporaries.at(-1);
}

/** Creates a temporary project that shares the `node_modules` of `folder`. */
export function importingFrom(folder, inside = temporaryFolder()) {
  const modules = dirname(findPackage(folder));
  if (!modules.endsWith('node_modules')) exitWithUsageError(`${folder} must be a folder in which quorate is installed`);
  symlinkSync(modules, join(inside, 'node_modules'));
  return inside;
}

const copies = new Map();

/** Returns a temporary copy of a subfolder, such as `parts`, whose files import the packages installed in `folder`. */
export function copyFor(folder, subfolder) {
  const key = join(folder, subfolder);
  if (copies.has(key)) return copies.get(key);
  const project = importingFrom(folder);
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  symlinkSync(join(RELEASED, 'lib'), join(project, 'lib'));
  for (const name of [subfolder, 'program-support'])
    cpSync(join(RELEASED, name), join(project, name), { recursive: true });
  return copies.set(key, join(project, subfolder)).get(key);
}

/** The version of the package that is installed in a folder. */
export function versionIn(folder) {
  return manifestOf(findPackage(folder)).version;
}

/** Compares two versions such as `0.4.0`. */
export const isAtLeast = (version, minimum) => version.localeCompare(minimum, 'en', { numeric: true }) >= 0;
