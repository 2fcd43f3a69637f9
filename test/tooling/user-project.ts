import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { typeErrors } from './type-errors.ts';

/** A temporary consumer project that links to the built package and to this repository's dependencies. */
export class UserProject {
  readonly #folder = mkdtempSync(join(tmpdir(), 'quorate-user-'));
  /** The modules that a program may import by a relative path, by file name. */
  importable: ReadonlyMap<string, string> = new Map();

  /** @param root - the folder of the built package */
  constructor(root = '.') {
    const modules = join(this.#folder, 'node_modules');
    mkdirSync(modules);
    symlinkSync(resolve(root), join(modules, 'quorate'), 'dir');
    for (const name of readdirSync('node_modules').filter((name) => !name.startsWith('.')))
      symlinkSync(resolve('node_modules', name), join(modules, name), 'dir');
    writeFileSync(join(this.#folder, 'package.json'), '{"type":"module"}');
  }

  /** Type-checks the modules with this repository's compiler options, and returns the errors. */
  diagnose(modules: ReadonlyMap<string, string>): string[] {
    for (const [name, code] of modules) writeFileSync(join(this.#folder, name), code);
    // Clear `paths`, so that imports resolve to the built declarations rather than the sources, as they do for users.
    const compilerOptions = { paths: {} };
    const config = { extends: resolve('tsconfig.json'), compilerOptions, include: [], files: [...modules.keys()] };
    writeFileSync(join(this.#folder, 'tsconfig.json'), JSON.stringify(config));
    return typeErrors(this.#folder, ['-p', '.']);
  }

  /** Runs a TypeScript program in an empty folder. Rejects unless it exits on its own with code 0. */
  async run(code: string, env: NodeJS.ProcessEnv = {}): Promise<{ stdout: string; stderr: string }> {
    const cwd = mkdtempSync(join(this.#folder, 'run-'));
    this.#write(cwd, 'main.ts', code);
    return promisify(execFile)(process.execPath, ['main.ts'], {
      cwd,
      // Reading extra certificates takes longer than most of these programs, and none needs them.
      env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined, ...env },
      // The slowest example needs about 25 s of CPU time, and shares two cores with three other test files.
      timeout: 110_000,
      killSignal: 'SIGKILL',
    });
  }

  /** Writes a module, along with the modules that it imports. */
  #write(folder: string, file: string, code: string): void {
    writeFileSync(join(folder, file), code);
    for (const [, name] of code.matchAll(/ from '\.\/([\w-]+\.ts)'/g))
      this.#write(folder, name!, this.importable.get(name!)!);
  }

  /** Removes the project folder. */
  close(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
