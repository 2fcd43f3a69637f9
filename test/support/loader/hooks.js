/**
 * Module hooks that let Node.js import this project's TypeScript, and the package by its public names. Runs in the
 * hooks thread.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { compile } from './compile.js';

const ownFolders = ['../../../src/', '../../'].map((folder) => new URL(folder, import.meta.url).href);

/** @type {ReadonlyMap<string, string>} the URL of the source for each public name */
let sources = new Map();

/** @type {import('node:module').InitializeHook<ReadonlyMap<string, string>>} */
export function initialize(data) {
  sources = data;
}

/**
 * @type {Map<string, import('node:module').ResolveFnOutput>} a cache, since most files and packages are imported by
 *   many others
 */
const resolved = new Map();

/** Set by `npm run test:versions`: the URLs of the modules that replace packages, by the imported name. */
const replaced = new URLSearchParams(process.env['TEST_PACKAGES']);

/** @type {import('node:module').ResolveHook} */
export async function resolve(specifier, context, next) {
  const { parentURL = '' } = context;
  if (parentURL.includes('/node_modules/')) return next(specifier, context);
  const url = /^(\.{0,2}\/|file:)/.test(specifier)
    ? new URL(specifier, context.parentURL).href
    : sources.get(specifier);
  // Elsewhere, as in bench and test/e2e/orms, the same name may be another package.
  const isOwn = ownFolders.some((folder) => parentURL.startsWith(folder)) && !parentURL.includes('/test/e2e/orms/');
  if (url === undefined && !isOwn) return next(specifier, context);
  const key = url ?? specifier;
  const result =
    resolved.get(key) ?? (await next(url === undefined ? (replaced.get(specifier) ?? specifier) : typed(url), context));
  resolved.set(key, result);
  return { ...result, shortCircuit: true };
}

/**
 * @param {string} url - a module's URL as imported
 * @returns {string} the URL of its TypeScript source, if there is one
 */
function typed(url) {
  const source = url.replace(/\.js$/, '.ts');
  return existsSync(new URL(source)) ? source : url;
}

/** @type {import('node:module').LoadHook} */
export async function load(url, context, next) {
  if (!/^file:[^?]*\.ts(\?|$)/.test(url)) return next(url, context);
  return { format: 'module', source: await compile(fileURLToPath(url)), shortCircuit: true };
}
