import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { exportLastRelease } from '../../../scripts/release/last.js';
import { expectedLines, printedLines } from '../../tooling/example-output.ts';
import { withServers } from '../../tooling/example-servers.ts';
import { CHECKOUT, temporaryFolder } from '../lib/environment.mjs';
import { applySteps } from './apply-steps.ts';
import { fileNameOf, PAGES, readPrograms } from './programs.mjs';
import { STEPS } from './steps.ts';

/** A user's strict project. It does not extend ours, so that a change of our settings cannot hide a break. */
const COMPILER_OPTIONS = {
  target: 'ESNext',
  module: 'NodeNext',
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  noImplicitOverride: true,
  allowImportingTsExtensions: true,
  skipLibCheck: true,
  noEmit: true,
};

/** Runs a program in an empty folder below its modules, and compares its output with its `// =>` comments. */
async function runProgram(modules, code) {
  const cwd = temporaryFolder(modules);
  const { stdout, stderr } = await withServers(code, (text, env) => {
    writeFileSync(join(cwd, 'main.ts'), text.replaceAll(" from './", " from '../"));
    return promisify(execFile)(process.execPath, ['main.ts'], {
      cwd,
      env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined, ...env },
      timeout: 300_000,
      killSignal: 'SIGKILL',
    });
  });
  const lines = expectedLines(code);
  assert.deepEqual({ lines: printedLines(stdout, lines), stderr }, { lines, stderr: '' });
}

/** The last release's programs compile with the new version, which is installed in `next`, and print what they state. */
export function documentedChecks(next) {
  const pages = temporaryFolder();
  exportLastRelease(
    pages,
    PAGES.map((pattern) => `:(glob)${pattern}`),
  );
  const programs = [...applySteps(readPrograms(pages), STEPS, readFileSync(join(CHECKOUT, 'CHANGELOG.md'), 'utf8'))];
  const modules = temporaryFolder(next);
  for (const [name, code] of programs) writeFileSync(join(modules, fileNameOf(name, code)), code, { flag: 'wx' });
  writeFileSync(
    join(modules, 'tsconfig.json'),
    JSON.stringify({ compilerOptions: COMPILER_OPTIONS, include: ['*.ts'] }),
  );
  return [
    { name: 'documented/types', run: (node) => node('node_modules/typescript-native/bin/tsc', '-p', modules) },
    ...programs
      .filter(([, code]) => expectedLines(code).length > 0)
      .map(([name, code]) => ({ name: `documented/${name}`, run: () => runProgram(modules, code) })),
  ];
}
