/**
 * esbuild makes one chunk for each set of entries that share a module. That gives hundreds of small files, and Node.js
 * spends more time finding and reading them than compiling them. This plugin merges chunks where that makes no entry
 * much slower to load and leaves tree-shaking intact. Each module still exists once, so `instanceof` works across
 * entries.
 *
 * esbuild has no option for this. So a trial build finds the chunks, and the real build adds bare imports to the
 * entries until the same entries reach all modules of a merged chunk.
 */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

/** @typedef {NonNullable<import('tsup').Options['esbuildPlugins']>[number]} Plugin */

/**
 * @typedef {object} Chunk
 * @property {string[]} modules its source files
 * @property {Set<Chunk>} imports
 * @property {bigint} users a bit for each entry that loads it
 * @property {number} bytes
 * @property {number} keptBytes what a bundler keeps of it whichever export is used, such as `1024 ** 2`
 * @property {number} maxKeptBytes the limit on `keptBytes` after a merge
 * @property {bigint} allowed a bit for each entry that may load it: none gains an import of a Node.js module
 * @property {string[]} ambiguous the names in it that two classes share; esbuild would rename one
 */

/** Loading one more file takes Node.js about as long as compiling this much more code. */
const FILE_BYTES = 20_000;

/** How much unused code a merge may add to a user's bundle, as a share of the chunk's size with all that it imports. */
const MAX_KEPT_SHARE = 0.001;

/** @type {Plugin} */
export const mergeChunks = {
  name: 'merge-chunks',
  async setup(build) {
    const { sources, chunks } = await trialBuild(build);
    mergeAll(chunks, sources.length);
    build.initialOptions.logOverride = { 'ignored-bare-import': 'silent' };
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const entry = sources.indexOf(path);
      if (entry === -1) return undefined;
      const modules = [...chunks].flatMap((chunk) => (isUser(chunk, entry) ? chunk.modules : []));
      const imports = modules.map((module) => `import ${JSON.stringify(module)};\n`);
      return { loader: 'ts', contents: readFileSync(path, 'utf8') + imports.join('') };
    });
  },
};

/** @param {Chunk} chunk @param {number} entry */
function isUser({ users }, entry) {
  return ((users >> BigInt(entry)) & 1n) === 1n;
}

/**
 * The source files of the entries, including those of dynamic imports, and the chunks that they share.
 *
 * @param {Parameters<Plugin['setup']>[0]} build
 */
async function trialBuild({ esbuild, initialOptions }) {
  const plugins = (initialOptions.plugins ?? []).filter(({ name }) => name !== mergeChunks.name);
  const { metafile, outputFiles } = await esbuild.build({ ...initialOptions, plugins, write: false, metafile: true });
  const texts = new Map(outputFiles.map(({ path, text }) => [path, text]));
  const files = Object.entries(metafile.outputs).map(([path, output]) => ({
    ...output,
    path,
    text: texts.get(resolve(path)) ?? '',
    imported: output.imports.filter(({ kind }) => kind === 'import-statement').map((found) => found.path),
  }));
  const byPath = new Map(files.map((file) => [file.path, file]));
  const reachedFrom = (/** @type {string} */ start) => {
    const paths = new Set([start]);
    for (const path of paths) for (const next of byPath.get(path)?.imported ?? []) paths.add(next);
    return paths;
  };
  const entries = files.flatMap(({ entryPoint, path }) =>
    entryPoint === undefined ? [] : [{ source: resolve(entryPoint), reached: reachedFrom(path) }],
  );
  const usersOf = (/** @type {string[]} */ paths) =>
    entries.reduce((bits, { reached }, at) => bits | (BigInt(paths.every((p) => reached.has(p))) << BigInt(at)), 0n);
  const ambiguous = ambiguousNames([...texts.values()].join('\n'));

  /** @type {Map<string, Chunk>} */
  const chunks = new Map();
  const shared = files.filter(({ entryPoint }) => entryPoint === undefined);
  const kept = await Promise.all(shared.map(({ text }) => keptBytesOf(esbuild, text)));
  for (const [at, { path, text, bytes, inputs, imports, imported }] of shared.entries()) {
    // A module that only re-exports has no code. An entry that imported it would reach everything behind it.
    const modules = Object.entries(inputs).flatMap(([input, { bytesInOutput }]) =>
      bytesInOutput > 0 ? resolve(input) : [],
    );
    const external = imported.filter((name) => !byPath.has(name));
    // A bundler keeps each package that a chunk imports. The chunk of esbuild's own helpers has no modules to import.
    const staysAlone = external.some((name) => !name.startsWith('node:')) || modules.length === 0;
    // A bundler also resolves unused dynamic imports, and a browser build fails on a driver. So no entry may gain one.
    const hasDynamicImport = imports.some(({ kind }) => kind === 'dynamic-import');
    const keptBytes = kept[at] ?? 0;
    const reachedBytes = [...reachedFrom(path)].reduce((sum, name) => sum + (byPath.get(name)?.bytes ?? 0), 0);
    const words = new Set(text.match(/\b[A-Z]\w+/g));
    chunks.set(path, {
      modules,
      imports: new Set(),
      users: usersOf([path]),
      bytes,
      keptBytes,
      maxKeptBytes: keptBytes + MAX_KEPT_SHARE * reachedBytes,
      allowed: staysAlone ? 0n : usersOf(hasDynamicImport ? [path] : external),
      ambiguous: ambiguous.filter((name) => words.has(name)),
    });
  }
  for (const [path, chunk] of chunks)
    chunk.imports = new Set(byPath.get(path)?.imported.flatMap((name) => chunks.get(name) ?? []));
  return { sources: entries.map(({ source }) => source), chunks: new Set(chunks.values()) };
}

/** @param {Parameters<Plugin['setup']>[0]['esbuild']} esbuild @param {string} text */
async function keptBytesOf(esbuild, text) {
  const unexported = text.replace(/^export \{[^}]*\};/m, '');
  const { code } = await esbuild.transform(unexported, { format: 'esm', treeShaking: true, minify: true });
  return code.replace(/import[^"]*"\.[^"]*";/g, '').trim().length;
}

/** @param {string} code */
function ambiguousNames(code) {
  const names = [...code.matchAll(/(?<=^var )\w+(?= = class\b)/gm)].map(([name]) => name);
  return names.filter((name, at) => names.indexOf(name) !== at);
}

/** Merges pairs, the best first, until none is left. @param {Set<Chunk>} chunks @param {number} entryCount */
function mergeAll(chunks, entryCount) {
  /** How much faster each entry loads so far, in bytes of code, plus an allowance of one file. */
  let savings = Array.from({ length: entryCount }, () => FILE_BYTES);
  const savingsWith = (/** @type {Chunk} */ a, /** @type {Chunk} */ b) =>
    savings.map((saved, entry) => {
      if (isUser(a, entry)) return saved + (isUser(b, entry) ? FILE_BYTES : -b.bytes);
      return isUser(b, entry) ? saved - a.bytes : saved;
    });
  for (let before = Infinity; chunks.size < before;) {
    before = chunks.size;
    const pairs = [...chunks].flatMap((a, at, all) =>
      all.slice(0, at).flatMap((b) => (canMerge(a, b) ? [{ a, b, gain: gainOf(a, b) }] : [])),
    );
    const changed = new Set();
    for (const { a, b } of pairs.filter(({ gain }) => gain > 0).sort((x, y) => y.gain - x.gain)) {
      if (changed.has(a) || changed.has(b)) continue;
      const next = savingsWith(a, b);
      // esbuild would also merge a third chunk that has the same users.
      const hasTwin = [...chunks].some((other) => other !== a && other !== b && other.users === (a.users | b.users));
      if (hasTwin || next.some((saved) => saved < 0)) continue;
      savings = next;
      merge(chunks, a, b);
      changed.add(a).add(b);
    }
  }
}

/** What a merge saves over all entries, in bytes of code. @param {Chunk} a @param {Chunk} b */
function gainOf(a, b) {
  const count = (/** @type {bigint} */ bits) => bits.toString(2).replaceAll('0', '').length;
  const extraBytes = count(a.users & ~b.users) * b.bytes + count(b.users & ~a.users) * a.bytes;
  return count(a.users & b.users) * FILE_BYTES - extraBytes;
}

/** @param {Chunk} a @param {Chunk} b */
function canMerge(a, b) {
  const users = a.users | b.users;
  if (a.keptBytes + b.keptBytes > Math.min(a.maxKeptBytes, b.maxKeptBytes)) return false;
  if ((a.users & b.users) === 0n || (users & a.allowed & b.allowed) !== users) return false;
  if (a.ambiguous.some((name) => b.ambiguous.includes(name))) return false;
  // No entry may load a third chunk because of the merge.
  return [...a.imports, ...b.imports].every((other) => other === a || other === b || (other.users & users) === users);
}

/** Moves `b` into `a`. @param {Set<Chunk>} chunks @param {Chunk} a @param {Chunk} b */
function merge(chunks, a, b) {
  a.modules.push(...b.modules);
  a.ambiguous.push(...b.ambiguous);
  a.imports = new Set([...a.imports, ...b.imports]);
  a.users |= b.users;
  a.allowed &= b.allowed;
  a.bytes += b.bytes;
  a.keptBytes += b.keptBytes;
  a.maxKeptBytes = Math.min(a.maxKeptBytes, b.maxKeptBytes);
  chunks.delete(b);
  for (const { imports } of chunks) if (imports.delete(b)) imports.add(a);
}
