import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { defineConfig } from 'tsup';
import { entries, optionalPackages, programs } from './scripts/entries.js';
import { filesOfThePage } from './scripts/files-of-the-page.js';

const root = resolve('src/index.ts');

/** Imports each of these names from the file that declares it, where `from` only lists it. */
function importDirectly(names: string, from: string, folder: string): string {
  const list = readFileSync(resolve(folder, from.replace(/js$/, 'ts')), 'utf8');
  const values = names.split(',').map((name) => name.trim());
  const imports = values.map((name) => {
    if (name === '' || name.startsWith('type ')) return '';
    const [, file] = new RegExp(`^export \\{[^}]*\\b${name}\\b[^}]*\\} from '\\./(.*)';$`, 'm').exec(list) ?? [];
    return `import { ${name} } from '${file === undefined ? from : `${dirname(from)}/${file}`}';`;
  });
  return imports.join(' ');
}

export default defineConfig({
  entry: Object.fromEntries([...entries, ...programs].map(({ key, source }) => [key, source])),
  format: 'esm',
  target: 'es2022',
  platform: 'node',
  removeNodeProtocol: false,
  external: optionalPackages, // otherwise a copy of each would be in the package
  splitting: true,
  clean: true,
  plugins: [
    {
      // esbuild makes `var RaftNode = class _RaftNode` of a class that names itself, and that name is seen in logs.
      name: 'names-of-classes',
      renderChunk: (code) => {
        const renamed = new Set([...code.matchAll(/^var (\w+) = class _\1\b/gm)].map(([, name]) => `_${name}`));
        return { code: code.replace(/(?<![\w#$.])_\w+/g, (word) => (renamed.has(word) ? word.slice(1) : word)) };
      },
    },
  ],
  esbuildPlugins: [
    {
      // esbuild sorts whole files into chunks. By the index of the balancers, `quorate/http` would load all of them, with hashing.
      name: 'imports-of-http',
      setup(build) {
        build.onLoad({ filter: /[\\/]src[\\/](http|cache[\\/]fleet)[\\/].*\.ts$/ }, ({ path }) => ({
          loader: 'ts',
          contents: readFileSync(path, 'utf8').replace(
            /^import \{([^}]*)\} from '(\..*)';$/gm,
            (_, names: string, from: string) => importDirectly(names, from, dirname(path)),
          ),
        }));
      },
    },
    filesOfThePage,
    {
      // The root keeps its `export * as raft from './raft/index.js'` as they are. Built in, each namespace becomes an
      // object that is filled when a shared chunk loads, and no bundler could drop anything from any entry any more.
      name: 'namespaces-of-the-root',
      setup(build) {
        build.onResolve({ filter: /^\.\// }, ({ importer, path }) =>
          importer === root ? { path, external: true } : undefined,
        );
      },
    },
  ],
});
