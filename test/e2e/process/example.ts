import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { bundleExample } from './bundle.ts';
import { startDemo, type DemoProcess } from './demo-process.ts';

/**
 * Bundles an example and its child program in `beforeAll`. Returns a function that starts the example with a fresh
 * temporary folder.
 */
export function exampleForTests(name: string, child: string): (...args: readonly string[]) => DemoProcess {
  let work: string;
  let started = 0;
  beforeAll(async () => {
    work = mkdtempSync(join(tmpdir(), `quorate-${name}-`));
    await bundleExample(work, name, child);
  });
  afterAll(() => rmSync(work, { recursive: true, force: true }));
  return (...args) => {
    const temporary = join(work, `run-${++started}`);
    mkdirSync(temporary);
    return startDemo(work, temporary, args);
  };
}
