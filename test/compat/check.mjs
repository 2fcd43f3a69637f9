// Checks that a packed version of quorate keeps what a release promises. See README.md.
// Exit codes: 0 success; 1 a check failed or could not run; 2 usage error.
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { CACHE, install, installLastRelease, pack } from '../../scripts/release/last.js';
import { dataChecks } from './data/checks.mjs';
import { documentedChecks } from './documented/checks.mjs';
import { CHECKOUT, exitWithUsageError, temporaryFolder } from './lib/environment.mjs';
import { runChecks } from './lib/run.mjs';
import { mixedChecks } from './mixed/checks.mjs';

const USAGE = `Usage: npm run test:compat -- [--package PATH] [NAME ...]
  NAME            runs only the checks whose names start with one of these: data, documented, mixed, mixed/logs, ...
  --package PATH  the tarball to check; default: the checkout, packed`;

/** The slowest come first, so that no lane is left alone at the end. */
const KINDS = { mixed: mixedChecks, data: dataChecks, documented: documentedChecks };

function readArguments() {
  try {
    return parseArgs({ options: { package: { type: 'string' }, help: { type: 'boolean' } }, allowPositionals: true });
  } catch ({ message }) {
    return exitWithUsageError(`${message}\n${USAGE}`);
  }
}

async function main({ values, positionals }) {
  const prefixes = positionals.length > 0 ? positionals : Object.keys(KINDS);
  const kinds = Object.keys(KINDS).filter((kind) => prefixes.some((prefix) => prefix.split('/')[0] === kind));
  const next = temporaryFolder(CACHE);
  const known = kinds.flatMap((kind) => KINDS[kind](next));
  const unknown = prefixes.find((prefix) => !known.some(({ name }) => name.startsWith(prefix)));
  if (unknown !== undefined) exitWithUsageError(`No check's name starts with "${unknown}".\n${USAGE}`);
  if (kinds.includes('mixed')) installLastRelease();
  install(values.package === undefined ? pack(CHECKOUT, temporaryFolder()) : resolve(values.package), next);
  await runChecks(known.filter(({ name }) => prefixes.some((prefix) => name.startsWith(prefix))));
}

const parsed = readArguments();
if (parsed.values.help) console.log(USAGE);
else
  await main(parsed).catch(({ message }) => {
    console.error(`${message}\nNothing was checked.`);
    process.exitCode = 1;
  });
