import { defineConfig } from 'tsup';
import { buildCommonJs } from './scripts/build/commonjs.js';
import { entries, optionalPackages, programs } from './scripts/entries.js';
import { filesOfThePage } from './scripts/build/files-of-the-page.js';
import { mergeChunks } from './scripts/build/merge-chunks.js';

export default defineConfig({
  entry: Object.fromEntries([...entries, ...programs].map(({ key, source }) => [key, source])),
  format: 'esm',
  target: 'node26',
  // Safari has `using` only since version 27.3.
  esbuildOptions: (options) => void (options.supported = { using: false }),
  platform: 'node',
  removeNodeProtocol: false,
  external: optionalPackages, // otherwise a copy of each would be in the package
  splitting: true,
  clean: true,
  onSuccess: buildCommonJs,
  plugins: [
    {
      // Each entry imports every chunk that it reaches, for side effects that we do not have. Bundlers drop these too.
      name: 'no-bare-imports',
      renderChunk: (code) => ({ code: code.replace(/^import "[./]+chunk-\w+\.js";\n/gm, '') }),
    },
    {
      // esbuild makes `var RaftNode = class _RaftNode` of a class that names itself, and that name is seen in logs.
      name: 'names-of-classes',
      renderChunk: (code) => {
        const renamed = new Set([...code.matchAll(/^var (\w+) = class _\1\b/gm)].map(([, name]) => `_${name}`));
        return { code: code.replace(/(?<![\w#$.])_\w+/g, (word) => (renamed.has(word) ? word.slice(1) : word)) };
      },
    },
  ],
  esbuildPlugins: [filesOfThePage, mergeChunks],
});
