// Loads the declarations of one or more versions into a single TypeScript program, and parses `--help` output.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { exitWithUsageError, temporaryFolder } from './environment.mjs';
import { releasePath } from './releases.mjs';

/** Unpacks a released package below a folder, and returns its path. */
export function unpackReleased(release, folder = temporaryFolder()) {
  execFileSync('tar', ['-xzf', releasePath(release, 'package.tgz'), '-C', folder]);
  return join(folder, 'package');
}

/** Loads TypeScript from the first folder whose version has the compiler API, as versions 5 and 6 do. */
export function loadTypeScript(folders) {
  for (const folder of folders) {
    try {
      const ts = createRequire(join(resolve(folder), 'x.js'))('typescript');
      if (ts.createProgram !== undefined) return ts;
    } catch {
      // Try the next folder.
    }
  }
  return exitWithUsageError(
    'TypeScript is needed: run this in a checkout after "npm ci", or "npm install typescript@6 @types/node@20"',
  );
}

/** The import name and declaration file of each typed entry point of a package. */
export function entryPoints(folder) {
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  return Object.entries(exports)
    .filter(([, target]) => typeof target === 'object')
    .map(([path, { types }]) => ({ name: `quorate${path.slice(1)}`, file: join(folder, types) }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Caches parsed source files across TypeScript programs. */
const parsed = new Map();

/**
 * Creates a TypeScript program from the declarations of several packages. External types (Node, dependencies) come from
 * the first of `folders` that has them. Unresolved imports are listed in `missing` and become `any`.
 */
export function loadProgram(ts, packages, folders) {
  const options = {
    module: ts.ModuleKind.NodeNext,
    moduleResolution: ts.ModuleResolutionKind.NodeNext,
    target: ts.ScriptTarget.ESNext,
    lib: ['lib.esnext.d.ts', 'lib.dom.d.ts'],
    types: [],
    strict: true,
    noEmit: true,
    skipLibCheck: true,
  };
  const importers = folders.map((folder) => join(resolve(folder), 'x.d.ts'));
  const node = importers.map((importer) => resolveType(ts, '@types/node', importer, options)).find(Boolean);
  const missing = new Set(node === undefined ? ['@types/node'] : []);
  const host = ts.createCompilerHost(options);
  const parse = host.getSourceFile;
  host.getSourceFile = (path, ...rest) => parsed.get(path) ?? parsed.set(path, parse(path, ...rest)).get(path);
  const cache = ts.createModuleResolutionCache(process.cwd(), (name) => name, options);
  host.resolveModuleNameLiterals = (literals, from, reference, settings, file) =>
    literals.map(({ text }) => {
      const beside = join(dirname(from), text.replace(/\.js$/, '.d.ts')); // fast path for most imports
      if (/^\..*\.js$/.test(text) && existsSync(beside))
        return { resolvedModule: { resolvedFileName: beside, extension: '.d.ts' } };
      const mode = ts.ModuleKind.ESNext;
      for (const importer of text.startsWith('.') ? [from] : [from, ...importers]) {
        const found = ts.resolveModuleName(text, importer, settings, host, cache, reference, mode).resolvedModule;
        if (found === undefined || !/\.d\.[mc]?ts$/.test(found.resolvedFileName)) continue;
        return { resolvedModule: { ...found, packageId: undefined } }; // keeps two copies of one version distinct
      }
      if (!text.startsWith('node:') && packages.some((folder) => file.fileName.startsWith(folder))) missing.add(text);
      return { resolvedModule: undefined };
    });
  // Users of the first package import no newer entry point, so they never see its augmentations of older types.
  const known = entryPoints(packages[0]).map(({ name }) => name);
  const roots = packages
    .flatMap(entryPoints)
    .filter(({ name }) => known.includes(name))
    .map(({ file }) => file);
  const program = ts.createProgram({ rootNames: [...(node === undefined ? [] : [node]), ...roots], options, host });
  return { program, missing };
}

function resolveType(ts, name, importer, options) {
  const path = join(dirname(importer), 'node_modules', name, 'index.d.ts');
  if (existsSync(path)) return path;
  const up = dirname(dirname(importer));
  return up === dirname(importer) ? undefined : resolveType(ts, name, join(up, 'x.d.ts'), options);
}

/** The exported symbols of an entry point by name, with aliases resolved. */
export function exportsOf(ts, program, { file }) {
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(file));
  const resolved = checker.getExportsOfModule(module).map((symbol) => {
    const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    return [symbol.name, isAlias ? checker.getAliasedSymbol(symbol) : symbol];
  });
  return new Map(resolved.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Lists the flags and subcommands in the output of `--help`, as `COMMAND: FLAG OR CALL`.
 *
 * @param command - the command as users type it
 * @param args - the executable and arguments that are actually run
 */
export function commandLine(command, [file, ...args], cwd) {
  const { stdout, stderr, status } = spawnSync(file, [...args, '--help'], {
    cwd,
    encoding: 'utf8',
    env: { ...process.env, COLUMNS: '200' },
  });
  if (status !== 0) return exitWithUsageError(`${command} --help ends with ${status}: ${stderr}`);
  const flag =
    /^ {2}(--[\w-]+(?: <\w+>| [A-Z][\w=[\]-]*)?|quorate .*|[a-z]+ (?:\[\w+\] ?)?(?:<\w+> ?)*)(?: {2,}.*)?$/gm;
  return Array.from(stdout.matchAll(flag), ([, text]) => `${command}: ${text.trim()}`);
}
