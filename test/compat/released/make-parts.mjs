#!/usr/bin/env node
// Writes parts with the version that is installed in a folder: for a new release, so that its data stay readable, too.
//   node make-parts.mjs FOLDER TARGET PART ...
// A part that TARGET has is never written again. Exit code 0: all are written; 1: one is not; 2: the call is wrong.
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { writePart } from './lib/parts.mjs';
import { exitWithUsageError } from './lib/environment.mjs';
import { runChecks } from './lib/run.mjs';

const [folder, target, ...names] = process.argv.slice(2);
if (names.length === 0) exitWithUsageError('usage: node make-parts.mjs FOLDER TARGET PART ...');
const missing = names.filter((name) => !existsSync(join(target, name)));
await runChecks(
  missing.map((name) => ({
    name,
    run: async (node) => cpSync(await writePart(node, folder, name), join(target, name), { recursive: true }),
  })),
);
