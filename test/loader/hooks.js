/** Lets Node.js import the TypeScript of this project, and the package by its public names. Runs in the thread of the hooks. */
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { transform } from 'esbuild';

const ownFolders = ['../../src/', '../'].map((folder) => new URL(folder, import.meta.url).href);

/** @type {ReadonlyMap<string, string>} the URL of the source for each public name */
let sources = new Map();

/** @type {import('node:module').InitializeHook<ReadonlyMap<string, string>>} */
export function initialize(data) {
  sources = data;
}

/** @type {Map<string, import('node:module').ResolveFnOutput>} most files and packages are imported by many others */
const resolved = new Map();

/** @type {import('node:module').ResolveHook} */
export async function resolve(specifier, context, next) {
  const { parentURL = '' } = context;
  if (parentURL.includes('/node_modules/')) return next(specifier, context);
  const url = /^(\.{0,2}\/|file:)/.test(specifier) ? new URL(specifier, parentURL).href : sources.get(specifier);
  // Elsewhere, as in bench and test/orms, the same name may be another package.
  const isOwn = ownFolders.some((folder) => parentURL.startsWith(folder)) && !parentURL.includes('/test/orms/');
  if (url === undefined && !isOwn) return next(specifier, context);
  const key = url ?? specifier;
  const result = resolved.get(key) ?? (await next(url === undefined ? specifier : typed(url), context));
  resolved.set(key, result);
  return { ...result, shortCircuit: true };
}

/** @param {string} url of a module as an import names it @returns {string} that of its source */
function typed(url) {
  const source = url.replace(/\.js$/, '.ts');
  return existsSync(new URL(source)) ? source : url;
}

/** @type {Map<string, string>} the code of each file: the setup file is loaded anew for each test file */
const compiled = new Map();

/** @type {import('node:module').LoadHook} */
export async function load(url, context, next) {
  if (!/^file:[^?]*\.ts(\?|$)/.test(url)) return next(url, context);
  const path = fileURLToPath(url);
  const source = compiled.get(path) ?? (await compile(path));
  compiled.set(path, source);
  return { format: 'module', source, shortCircuit: true };
}

/** @param {string} sourcefile */
async function compile(sourcefile) {
  const { code } = await transform(readFileSync(sourcefile, 'utf8'), {
    loader: 'ts',
    target: 'es2022',
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    sourcefile,
    sourcemap: 'inline',
    sourcesContent: false,
  });
  return code;
}
