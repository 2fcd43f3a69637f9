#!/usr/bin/env node
// Reports how the version installed in FOLDER handles files and messages from a future version: which extensions are
// safe, which are rejected, and (in capitals) which fail silently.
//   node later-formats.mjs FOLDER
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { importingFrom, RELEASED, temporaryFolder, versionIn, exitWithUsageError } from './lib/environment.mjs';

const [folder] = process.argv.slice(2);
if (folder === undefined) exitWithUsageError('usage: node later-formats.mjs FOLDER');
const project = importingFrom(folder);
for (const name of ['common.js', 'later.js']) cpSync(join(RELEASED, 'early-data', name), join(project, name));
const { probesOf } = await import(pathToFileURL(join(project, 'later.js')));
const alive = setInterval(() => {}, 1000);
process.stdout.write(`quorate ${versionIn(folder)}\n`);
for (const [name, probe] of Object.entries(probesOf(temporaryFolder()))) {
  const said = await probe().catch((error) => `the probe does not fit this version: ${error.message}`);
  process.stdout.write(`${name.padEnd(48)} ${said}\n`);
}
clearInterval(alive);
process.exit(0);
