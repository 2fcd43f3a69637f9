#!/usr/bin/env node
// Checks that a packed version of quorate is compatible with earlier releases. See README.md. Exit codes: 0 success; 1
// a check failed or could not run; 2 usage error.
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { installNext, installRelease } from './lib/install.mjs';
import { openPart, writePart } from './lib/parts.mjs';
import { CHECKOUT, copyFor, IS_THOROUGH, RELEASED, temporaryFolder, exitWithUsageError } from './lib/environment.mjs';
import { LATEST, partsOf, programsOf, releasePath, RELEASES } from './lib/releases.mjs';
import { runChecks } from './lib/run.mjs';

const USAGE = `usage: node check.mjs [TARBALL.tgz] [--keep FOLDER] [TEXT ...]
  TARBALL.tgz     the package to check; default: the checkout, which must be built
  --keep FOLDER   installs the packages there, and uses those that it has already
  TEXT            runs only the checks whose names contain one of these`;

const { values, positionals } = readArguments();
const tarball = positionals[0]?.endsWith('.tgz') ? resolve(positionals.shift()) : undefined;
const installed = resolve(values.keep ?? temporaryFolder());
const next = join(installed, 'next');
const here = (...path) => join(RELEASED, ...path);

function readArguments() {
  try {
    return parseArgs({ options: { keep: { type: 'string' } }, allowPositionals: true });
  } catch {
    return exitWithUsageError(USAGE);
  }
}

/** The checks that need the release installed too. They take longest. */
function* checksWithBothVersions(options, release) {
  const old = join(installed, release);
  if (options.hasExamples)
    yield ['examples', (node) => node('--import', 'tsx', here('run-examples.ts'), release, old, next)];
  const { mixed = [], mixedIfThorough = [] } = options;
  for (const kind of IS_THOROUGH ? [...mixed, ...mixedIfThorough] : mixed)
    yield [`mixed/${kind}`, (node) => node(here(`mixed-${kind}.mjs`), old, next)];
  if (!options.allowsRollback || (release !== LATEST && !IS_THOROUGH)) return;
  for (const part of partsOf(release))
    yield [`back/${part}`, async (node) => openPart(node, old, part, await writePart(node, next, part))];
}

/** The checks that need only the new version. */
function* checksWithNewVersion(options, release) {
  if (options.hasEarlyData)
    yield ['data', (node) => node(here('check-early-data.mjs'), next, releasePath(release, 'data'))];
  for (const part of partsOf(release))
    yield [`data/${part}`, (node) => openPart(node, next, part, releasePath(release, 'data', part))];
  for (const file of programsOf(release))
    yield [
      `programs/${basename(file, '.js')}`,
      async (node) => void (await node(join(copyFor(next, `releases/${release}/programs`), file))),
    ];
}

const isWanted = ({ name }) => positionals.length === 0 || positionals.some((text) => name.includes(text));

function wanted(list) {
  return Object.entries(RELEASES)
    .reverse()
    .flatMap(([release, options]) =>
      Array.from(list(options, release), ([name, run]) => ({ name: `${release}/${name}`, release, run })),
    )
    .filter(isWanted);
}

const withReleases = wanted(checksWithBothVersions);
const api = { name: 'api', run: (node) => node(here('compare-api.mjs'), next, CHECKOUT) };
const checks = [...[api].filter(isWanted), ...withReleases, ...wanted(checksWithNewVersion)];
if (checks.length === 0) exitWithUsageError(`no check has such a name; some need TEST_BUDGET=thorough\n${USAGE}`);
try {
  installNext(next, tarball);
  for (const { release } of withReleases) installRelease(join(installed, release), release, next);
} catch (error) {
  process.stdout.write(`${error.message}\nnothing was checked\nFAILED: 0 passed, ${checks.length} failed\n`);
  process.exit(1);
}
await runChecks(checks);
