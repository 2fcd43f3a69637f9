// Paths and settings of a run, and the temporary folders in which its programs import one version of quorate.
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The folder `test/compat`. */
export const COMPAT = join(import.meta.dirname, '..');

/** The root of the repository. */
export const CHECKOUT = join(COMPAT, '../..');

/** Whether `TEST_BUDGET` selects the thorough run. */
export const IS_THOROUGH = process.env.TEST_BUDGET === 'thorough';

/** Prints the message and exits with code 2, for invalid arguments or input. */
export function exitWithUsageError(message) {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}

const temporaries = [];
process.on('exit', () =>
  temporaries.forEach((folder) => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })),
);

/** Creates a folder that is removed when the process exits. */
export function temporaryFolder(parent = tmpdir()) {
  mkdirSync(parent, { recursive: true });
  temporaries.push(mkdtempSync(join(parent, 'quorate-compat-')));
  return temporaries.at(-1);
}

const copies = new Map();

/** Returns a temporary copy of a subfolder, such as `data/parts`, whose files import the quorate of `project`. */
export function copyFor(project, subfolder) {
  return copies.getOrInsertComputed(join(project, subfolder), () => {
    const root = temporaryFolder(project);
    symlinkSync(join(COMPAT, 'lib'), join(root, 'lib'));
    cpSync(join(COMPAT, subfolder), join(root, subfolder), { recursive: true });
    return join(root, subfolder);
  });
}
