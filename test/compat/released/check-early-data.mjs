#!/usr/bin/env node
// Opens a release's data with the version installed in FOLDER, and compares it with expect.json.
//   node check-early-data.mjs FOLDER DATA
// Works on a copy of DATA. Exit codes: 0 all data is intact; 1 data is missing; 2 usage error.
import { cpSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { importingFrom, RELEASED, versionIn, exitWithUsageError } from './lib/environment.mjs';

const [folder, data] = process.argv.slice(2);
if (data === undefined || !existsSync(join(data, 'expect.json')))
  exitWithUsageError('usage: node check-early-data.mjs FOLDER DATA');
const project = importingFrom(folder);
for (const name of readdirSync(join(RELEASED, 'early-data'))) {
  if (name.endsWith('.js')) cpSync(join(RELEASED, 'early-data', name), join(project, name));
}
cpSync(data, join(project, 'data'), { recursive: true });

process.removeAllListeners('warning'); // failed checks leave handles open, which causes warnings
const { checksOf } = await import(pathToFileURL(join(project, 'checks.js')));
const alive = setInterval(() => {}, 1000);
process.stdout.write(`quorate ${versionIn(folder)}\n`);
let failed = 0;
for (const [name, check] of Object.entries(checksOf(join(project, 'data')))) {
  const startedAt = performance.now();
  const wrongs = await Promise.resolve()
    .then(check)
    .catch((error) => [error.stack + (error.cause ? `\n  because: ${error.cause.stack}` : '')]);
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  const isFine = wrongs === undefined || wrongs.length === 0;
  process.stdout.write(`${isFine ? 'ok    ' : 'FAILED'} ${name} (${seconds} s)\n`);
  if (!isFine) failed++;
  for (const line of wrongs ?? []) process.stdout.write(`  ${line.replaceAll(project, '')}\n`);
}
process.stdout.write(`${failed === 0 ? 'all is there' : `${failed} checks failed`}\n`);
clearInterval(alive);
process.exit(failed > 0 ? 1 : 0); // nodes of failed checks may still be open
