#!/usr/bin/env node
// Lists the public APIs of each release that a newer version has removed or changed. Additions are fine.
//   node compare-api.mjs FOLDER [CHECKOUT]
// FOLDER: where the newer package is installed. CHECKOUT: its sources after "npm ci", for the flags of "npm run demo".
// Exit codes: 0 compatible; 1 breaking changes; 2 usage error.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Comparison, defaultsOf } from './lib/compare.mjs';
import * as load from './lib/load.mjs';
import { findPackage, manifestOf, RELEASED, exitWithUsageError } from './lib/environment.mjs';
import { LATEST, releasePath, RELEASES } from './lib/releases.mjs';

const [folder, checkout] = process.argv.slice(2);
if (folder === undefined) exitWithUsageError('usage: node compare-api.mjs FOLDER [CHECKOUT]');
const newer = findPackage(folder);
const main = join(newer, 'dist/cli/main.js');
const packages = new Map(Object.keys(RELEASES).map((release) => [release, load.unpackReleased(release)]));
const searchPaths = [folder, checkout ?? '.', '.', RELEASED];
const ts = load.loadTypeScript(searchPaths);

function compareNames(released, isStrict) {
  const { program, missing } = load.loadProgram(ts, [released, newer], searchPaths);
  for (const name of missing) process.stdout.write(`not compared, as its types are missing: ${name}\n`);
  const comparison = new Comparison(ts, program, [released, newer], isStrict);
  const problems = [];
  const types = [];
  const now = new Map(load.entryPoints(newer).map((entry) => [entry.name, entry]));
  const entries = load.entryPoints(released).reverse(); // one entry point may re-export all the others as namespaces
  for (const entry of entries.filter((one) => one.name !== 'quorate'))
    comparison.nameTypes(entry.name, load.exportsOf(ts, program, entry));
  for (const entry of entries) {
    const other = now.get(entry.name);
    if (other === undefined) {
      problems.push({ where: entry.name, what: 'cannot be imported any more' });
      continue;
    }
    const [before, since] = [entry, other].map((one) => load.exportsOf(ts, program, one));
    comparison.compareEntry(entry.name, before, since);
    for (const [name, symbol] of before) if (since.has(name)) types.push([symbol, since.get(name)]);
  }
  comparison.compareRest(types.filter(([symbol]) => (symbol.flags & ts.SymbolFlags.Type) !== 0));
  problems.push(...comparison.found.values());
  return { problems, defaults: changedDefaults(types) };
}

function changedDefaults(types) {
  const defaults = new Set();
  for (const [symbol, other] of types) {
    const texts = defaultsOf(ts, other);
    for (const [option, was] of defaultsOf(ts, symbol)) {
      if (texts.has(option) && texts.get(option) !== was)
        defaults.add(`  ${symbol.name}.${option}: ${was}; now ${texts.get(option)}\n`);
    }
  }
  return defaults;
}

/** Compares the required Node version and peer dependencies. A peer without a range may have any version. */
function compareNeeds(released) {
  const problems = [];
  const { engines, peerDependencies, peerDependenciesMeta } = manifestOf(newer);
  const before = manifestOf(released);
  if (engines?.node !== before.engines.node)
    problems.push({ where: 'Node', what: `was ${before.engines.node}, is ${engines?.node} now` });
  for (const [name, range] of Object.entries(peerDependencies ?? {})) {
    const was = before.peerDependencies?.[name] ?? (before.peerDependenciesMeta?.[name] && '*');
    const isAddition = was === undefined && peerDependenciesMeta?.[name]?.optional === true;
    if (was !== range && range !== '*' && !isAddition)
      problems.push({ where: `the package ${name}`, what: `was ${was ?? 'not asked for'}, is ${range} now` });
  }
  return problems;
}

/** The commands, flags and environment variables in a help text, regardless of its wording. */
function wordsOf(help) {
  const commands = Array.from(help.matchAll(/^ {2}quorate (\w+)(.*)$/gm), ([, command, rest]) =>
    ['', ...(rest.match(/(?<![\w-])[a-z]+/g) ?? [])].map((word) => `quorate ${command} ${word}`.trim()),
  );
  return new Set([...commands.flat(), ...help.match(/--[a-z][\w-]*|QUORATE_\w+/g)]);
}

function compareFlags(release) {
  const problems = [];
  if (release === 'd198248') {
    const flags = load.commandLine('quorate', [process.execPath, main]);
    if (checkout !== undefined)
      flags.push(...load.commandLine('npm run demo --', ['npm', 'run', '--silent', 'demo', '--'], checkout));
    for (const flag of readFileSync(releasePath(release, 'flags.txt'), 'utf8').trim().split('\n')) {
      if (checkout === undefined && flag.startsWith('npm run demo')) continue;
      if (!flags.includes(flag)) problems.push({ where: flag, what: 'is not in the help any more' });
    }
  } else if (existsSync(releasePath(release, 'help.txt'))) {
    const words = wordsOf(execFileSync(process.execPath, [main, '--help'], { encoding: 'utf8' }));
    for (const word of wordsOf(readFileSync(releasePath(release, 'help.txt'), 'utf8')))
      if (!words.has(word)) problems.push({ where: word, what: 'is not in the help any more' });
  }
  return problems;
}

const line = ({ where, what }) => `  ${where} ${what}\n`;
const print = (title, lines) => lines.length > 0 && process.stdout.write(`${title}:\n${lines.join('')}`);
let count = 0;
for (const [release, released] of packages) {
  // Releases up to 0.3.0 broke the strict rules among themselves. Any new violation also shows against the latest
  // release.
  const { problems, defaults } = compareNames(released, release === LATEST);
  const broken = [...problems.filter(({ mild }) => !mild), ...compareNeeds(released), ...compareFlags(release)];
  const added = problems.filter(({ mild }) => mild);
  count += broken.length;
  print(`programs of ${release} break by this`, broken.map(line));
  if (release !== LATEST) continue; // older differences were already known at the latest release
  print('new values, which programs that handle every case may miss', added.map(line));
  print('defaults that the documentation gives in other words', [...defaults]);
}
process.stdout.write(`${count} changes break programs of ${[...packages.keys()].join(', ')}\n`);
process.exitCode = count > 0 ? 1 : 0;
