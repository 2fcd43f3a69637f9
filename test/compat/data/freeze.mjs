// Writes every part with the last release, checks that this release opens it, and archives the data.
//   node test/compat/data/freeze.mjs [PART ...]
// With names, it only tries those parts, and writes no archive. Exit codes: 0 success; 1 a part failed; 2 usage error.
import { cpSync, existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { installLastRelease, LAST_RELEASE } from '../../../scripts/release/last.js';
import { exitWithUsageError, temporaryFolder } from '../lib/environment.mjs';
import { runChecks } from '../lib/run.mjs';
import { archiveOf, isStillWritten, writeArchive } from './archives.mjs';
import { openPart, writePart } from './run-part.mjs';

const files = readdirSync(join(import.meta.dirname, 'parts')).filter((file) => file.endsWith('.js'));
const allParts = files.map((file) => basename(file, '.js')).filter(isStillWritten);
const tried = process.argv.slice(2);
const unknown = tried.find((part) => !allParts.includes(part));
if (unknown !== undefined) exitWithUsageError(`There is no part "${unknown}". Choose from: ${allParts.join(', ')}`);
if (tried.length === 0 && existsSync(archiveOf(LAST_RELEASE.commit)))
  exitWithUsageError(`The data of ${LAST_RELEASE.version} is already frozen, and must never be regenerated.`);

const release = installLastRelease();
const frozen = temporaryFolder();

async function freeze(node, part) {
  const data = await writePart(node, release, part);
  cpSync(data, join(frozen, part), { recursive: true });
  await openPart(node, release, part, data);
}

const parts = tried.length > 0 ? tried : allParts;
const passed = await runChecks(parts.map((name) => ({ name, run: (node) => freeze(node, name) })));
if (passed && tried.length === 0) writeArchive(LAST_RELEASE.commit, frozen);
