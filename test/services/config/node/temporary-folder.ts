import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach } from 'vitest';

/** Returns a function that writes a temporary file and returns its path. The files are deleted after each test. */
export function temporaryFiles(): (name: string, content: string | Uint8Array) => string {
  let folder: string | null = null;
  afterEach(() => {
    if (folder !== null) rmSync(folder, { recursive: true, force: true });
    folder = null;
  });
  return (name, content) => {
    folder ??= mkdtempSync(join(tmpdir(), 'quorate-config-'));
    const path = join(folder, name);
    writeFileSync(path, content);
    return path;
  };
}
