/** Compiles TypeScript. Workers share the results through files, since each of them loads nearly all sources. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transform, version } from 'esbuild';

/** @type {import('esbuild').TransformOptions} */
const OPTIONS = {
  loader: 'ts',
  target: 'es2022',
  tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  sourcemap: 'inline',
  sourcesContent: false,
};

const cache = fileURLToPath(new URL('../../../node_modules/.cache/test-loader/', import.meta.url));
mkdirSync(cache, { recursive: true });

/** @param {string} sourcefile @returns {Promise<string>} its JavaScript */
export async function compile(sourcefile) {
  const source = readFileSync(sourcefile, 'utf8');
  // Use only the base name, so that copies of the project share the cache.
  const options = { ...OPTIONS, sourcefile: basename(sourcefile) };
  const cached =
    cache +
    createHash('sha1')
      .update(version + JSON.stringify(options) + source)
      .digest('hex');
  if (existsSync(cached)) return readFileSync(cached, 'utf8');
  const { code } = await transform(source, options);
  // Write atomically, so that another worker never reads a partial file.
  writeFileSync(`${cached}.${process.pid}`, code);
  renameSync(`${cached}.${process.pid}`, cached);
  return code;
}
