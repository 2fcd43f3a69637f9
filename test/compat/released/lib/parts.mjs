// Runs the programs of `parts/` with the version that is installed in a folder. `node` is what a check gets from `runChecks`.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { copyFor, temporaryFolder } from './environment.mjs';

const runPart = (node, folder, ...args) =>
  node('--no-warnings', join(copyFor(folder, 'parts'), 'support/main.js'), ...args);

/** Writes a part, and resolves with the temporary folder of its data. */
export async function writePart(node, folder, name) {
  const data = temporaryFolder();
  await runPart(node, folder, 'make', name, data);
  return data;
}

/** Opens a copy of the data of a part, compares it with what it must hold, and goes on with it. */
export async function openPart(node, folder, name, data) {
  const copy = join(temporaryFolder(), name);
  cpSync(data, copy, { recursive: true });
  await runPart(node, folder, 'check', name, copy);
}
