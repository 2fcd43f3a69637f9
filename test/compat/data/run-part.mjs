// Runs the modules of `parts/` with the version that is installed in a project. `node` is the runner that `runChecks`
// passes to each check.
import { join } from 'node:path';
import { copyFor, temporaryFolder } from '../lib/environment.mjs';

const runPart = (node, project, ...args) =>
  node('--no-warnings', join(copyFor(project, 'data/parts'), 'support/main.js'), ...args);

/** Writes a part's data, and resolves with its temporary folder. */
export async function writePart(node, project, part) {
  const data = temporaryFolder();
  await runPart(node, project, 'make', part, data);
  return data;
}

/** Verifies the contents of a part's data, and that work continues on it. This changes the data. */
export async function openPart(node, project, part, data) {
  await runPart(node, project, 'check', part, data);
}
