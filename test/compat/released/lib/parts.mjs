// Runs the programs of `parts/` with the version that is installed in a folder. `node` is the runner that `runChecks`
// passes to each check.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { copyFor, temporaryFolder } from './environment.mjs';

const runPart = (node, folder, ...args) =>
  node('--no-warnings', join(copyFor(folder, 'parts'), 'support/main.js'), ...args);

/** Runs a program from `parts/` to write its data, and resolves with the temporary data folder. */
export async function writePart(node, folder, name) {
  const data = temporaryFolder();
  await runPart(node, folder, 'make', name, data);
  return data;
}

/** Opens a copy of a part's data, verifies the contents, and checks that the data is still usable. */
export async function openPart(node, folder, name, data) {
  const copy = join(temporaryFolder(), name);
  cpSync(data, copy, { recursive: true });
  await runPart(node, folder, 'check', name, copy);
}
