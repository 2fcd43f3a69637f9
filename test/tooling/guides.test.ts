import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import ts from 'typescript';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

const guides = resolve('docs/guide');
let folder: string;

const target = ts.ScriptTarget.ES2022;

// A project that has the package as it is built, its optional peers, and what guides use beside it.
beforeAll(() => {
  execFileSync(process.execPath, ['scripts/build-when-needed.js'], { stdio: 'pipe' });
  folder = mkdtempSync(join(tmpdir(), 'quorate-guides-'));
  const modules = join(folder, 'node_modules');
  mkdirSync(modules);
  symlinkSync(resolve('.'), join(modules, 'quorate'), 'dir');
  for (const name of ['libsql', 'protobufjs', 'ws', 'yalps', 'zod'])
    symlinkSync(resolve('node_modules', name), join(modules, name), 'dir');
}, 600_000);

afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

const withoutProgram = ['choosing.md', 'how-it-is-tested.md', 'production.md']; // they have only tables and lists
const files = readdirSync(guides).filter((file) => file.endsWith('.md') && !withoutProgram.includes(file));

/** The TypeScript blocks of a guide. */
function blocks(file: string): readonly string[] {
  const found = readFileSync(join(guides, file), 'utf8').matchAll(/^```ts\n([^]*?)^```$/gm);
  return Array.from(found, ([, block]) => block!);
}

/** A guide's first TypeScript block: the shortest useful program. */
function program(file: string): string {
  return blocks(file)[0] ?? '';
}

/**
 * Writes the blocks of all guides as modules, and returns their paths. A block that exports a class or a state is
 * also there under its name, by which other blocks import it; one that imports nothing is a fragment, and left out.
 */
function writeModules(): string[] {
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
  return files.flatMap((file) =>
    blocks(file).flatMap((block, i) => {
      if (!block.startsWith('import ')) return [];
      const [, name] = /^export (?:class|const(?= \w+ = defineState)) (\w+)/m.exec(block) ?? [];
      const path = join(folder, `${name?.toLowerCase() ?? `${file}-${i + 1}`}.ts`);
      writeFileSync(path, block);
      return [path];
    }),
  );
}

/** What the compiler has against modules, with the options of this project. */
function diagnose(paths: readonly string[]): readonly string[] {
  const { config } = ts.readConfigFile('tsconfig.json', (path) => ts.sys.readFile(path));
  const { options } = ts.parseJsonConfigFileContent(
    { ...config, include: [], files: [...paths] },
    ts.sys,
    resolve('.'),
  );
  // Without paths, the names of the package lead to its declarations and not to its sources, as for users.
  const program = ts.createProgram(paths, { ...options, paths: {}, typeRoots: ['node_modules/@types'] });
  const of = (path: string): readonly ts.Diagnostic[] => {
    const file = program.getSourceFile(path);
    return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
  };
  return paths.flatMap(of).map(sentence);
}

function sentence({ file, start = 0, messageText }: ts.Diagnostic): string {
  const { line } = file!.getLineAndCharacterOfPosition(start);
  return `${basename(file!.fileName)}, line ${line + 1}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`;
}

describe('the programs and modules of all guides', () => {
  it('have types that fit', { timeout: 300_000 }, () => {
    const paths = writeModules();
    expect(paths.length).toBeGreaterThan(files.length);
    expect(diagnose(paths)).toEqual([]);
  });
});

describe.each(files)('the program of the guide %s', (file) => {
  it('is there, and has ten lines at most', () => {
    const lines = program(file)
      .split('\n')
      .filter((line) => line.trim() !== '');
    expect(lines.length).toBeGreaterThan(0);
    expect(lines.length).toBeLessThanOrEqual(10);
  });

  it('runs, and comes to an end', () => {
    const path = join(folder, file.replace(/\.md$/, '.mjs'));
    const { outputText } = ts.transpileModule(program(file), {
      compilerOptions: { module: ts.ModuleKind.ESNext, target },
    });
    writeFileSync(path, outputText);
    execFileSync(process.execPath, [path], { cwd: folder, stdio: 'pipe', timeout: 50_000 });
  });
});
