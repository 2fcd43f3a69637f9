import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll } from 'vitest';

/** Unpacks a release for the current suite. Returns a function that imports one of its subpaths, such as `./raft`. */
export function releaseForTests(commit: string): <Module>(subpath: string) => Promise<Module> {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-released-'));
    const tarball = `test/compat/released/releases/${commit}/package.tgz`;
    execFileSync('tar', ['-xzf', tarball, '-C', folder, '--strip-components=1']);
    symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  return (subpath) => {
    const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
      exports: Record<string, { default: string }>;
    };
    return import(pathToFileURL(join(folder, exports[subpath]!.default)).href);
  };
}
