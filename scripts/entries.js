/**
 * The package's entry points: the root, and each file in `src/entries`. The build, test aliases, docs, size budgets and
 * unused-code check all use this list.
 */
import { globSync, readFileSync } from 'node:fs';

/**
 * @typedef {object} Entry
 * @property {string} subpath `.` or `./raft`
 * @property {string} name what users import: `quorate` or `quorate/raft`
 * @property {string} source the TypeScript file, from the root
 * @property {string} output the built file, from the root
 * @property {string} key the built file relative to dist, without its extension
 */

/** @typedef {{ name: string, bin: Record<string, string>, peerDependenciesMeta?: object }} Manifest */

const manifest = /** @type {Manifest} */ (
  JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'))
);

const files = globSync('**/*.ts', { cwd: new URL('../src/entries', import.meta.url) });
const subpaths = files.map((file) => `./${file.replaceAll('\\', '/').replace(/\.ts$/, '')}`).sort();

/** @type {readonly Entry[]} */
export const entries = ['.', ...subpaths].map((subpath) => {
  const key = subpath === '.' ? 'index' : `entries${subpath.slice(1)}`;
  return { subpath, name: manifest.name + subpath.slice(1), source: `src/${key}.ts`, output: `dist/${key}.js`, key };
});

/** The CommonJS build. It also holds the type declarations, which both formats share. */
export const COMMONJS_FOLDER = 'dist/cjs';

/** The programs of the package, read from `bin` in package.json. */
export const programs = Object.values(manifest.bin).map((output) => {
  const key = output.replace(/^dist\//, '').replace(/\.js$/, '');
  return { key, source: `src/tools/${key}.ts` };
});

/** The optional peer dependencies, which only some entry points need. */
export const optionalPackages = Object.keys(manifest.peerDependenciesMeta ?? {});
