#!/usr/bin/env node
// Writes fixture data with the version installed in FOLDER, which later releases must be able to read.
//   node make-early-data.mjs FOLDER TARGET [store]
// TARGET: a new folder. Pass it to check-early-data.mjs. With `store` only the embedded store is written.
import { cpSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { importingFrom, RELEASED, versionIn, exitWithUsageError } from './lib/environment.mjs';

const [folder, target, part] = process.argv.slice(2);
if (target === undefined || existsSync(target) || ![undefined, 'store'].includes(part))
  exitWithUsageError('usage: node make-early-data.mjs FOLDER NEW-FOLDER [store]');
const project = importingFrom(folder);
for (const name of readdirSync(join(RELEASED, 'early-data'))) {
  if (name.endsWith('.js')) cpSync(join(RELEASED, 'early-data', name), join(project, name));
}
mkdirSync(target, { recursive: true });
const { makeData } = await import(pathToFileURL(join(project, 'make.js')));
await makeData(resolve(target), versionIn(folder), part === 'store');
process.exit(); // open handles would keep the process alive
