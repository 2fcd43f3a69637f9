/**
 * Converts the built ES modules to CommonJS, file by file, for loaders that cannot require ES modules, such as Jest's.
 * Node.js and bundlers never load these files: see docs/decisions/0001-esm-only.md.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { posix, sep } from 'node:path';
import { build, transform } from 'esbuild';
import { COMMONJS_FOLDER, entries, programs } from '../entries.js';

const P_RETRY = `${COMMONJS_FOLDER}/p-retry.js`;

/** esbuild exports through fixed getters. `jest.spyOn` needs ordinary properties. */
const PLAIN_EXPORTS = 'module.exports = Object.defineProperty({ ...module.exports }, "__esModule", { value: true });\n';

export async function buildCommonJs() {
  const files = readdirSync('dist', { recursive: true, encoding: 'utf8' })
    .map((file) => file.replaceAll(sep, '/'))
    .filter((file) => file.endsWith('.js') && !programs.some(({ key }) => file === `${key}.js`));
  await Promise.all([...files.map(convert), bundlePRetry()]);
  writeFileSync(`${COMMONJS_FOLDER}/package.json`, '{ "type": "commonjs" }\n');
}

/** @param {string} file relative to dist */
async function convert(file) {
  const output = `${COMMONJS_FOLDER}/${file}`;
  const folder = posix.dirname(output);
  const source = readFileSync(`dist/${file}`, 'utf8')
    .replace('from "p-retry"', `from "./${posix.relative(folder, P_RETRY)}"`)
    .replace(/^var (\w+) = (?=class \1\b)/gm, ''); // esbuild would give such a class another name
  const { code } = await transform(source, {
    format: 'cjs',
    banner: '"use strict";',
    footer: entries.some(({ key }) => file === `${key}.js`) ? PLAIN_EXPORTS : '',
    supported: { 'dynamic-import': false },
  });
  mkdirSync(folder, { recursive: true });
  writeFileSync(output, code);
}

/** p-retry has only ES modules, so this build includes a converted copy, with its licences. */
function bundlePRetry() {
  const licences = ['p-retry', 'is-network-error'].map(
    (name) => `/*! ${name}\n\n${readFileSync(`node_modules/${name}/license`, 'utf8')}*/`,
  );
  const banner = { js: `${licences.join('\n')}\n"use strict";` };
  return build({ entryPoints: ['p-retry'], bundle: true, format: 'cjs', outfile: P_RETRY, banner });
}
