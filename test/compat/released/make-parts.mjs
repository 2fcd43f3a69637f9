#!/usr/bin/env node
// Writes each PART's fixture data with the version installed in FOLDER, which later releases must be able to read.
//   node make-parts.mjs FOLDER TARGET PART ...
// Skips parts that already exist in TARGET. Exit codes: 0 success; 1 a part failed; 2 usage error.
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
