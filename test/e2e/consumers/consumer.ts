import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { packCheckout, run } from '../../tooling/installed-package.ts';

const INSTALL_MS = 900_000;

/**
 * Copies one of `projects` out of the checkout before a file's tests. There, npm installs the project's locked tools and
 * the packed package.
 *
 * @returns the folder of the copy
 */
export function consumerProject(name: string): string {
  const project = mkdtempSync(join(tmpdir(), `quorate-${name}-`));
  beforeAll(() => {
    cpSync(new URL(`projects/${name}`, import.meta.url), project, { recursive: true });
    const flags = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund', '--no-engine-strict'];
    run(project, 'npm', ['install', packCheckout(project), ...flags]);
  }, INSTALL_MS);
  afterAll(() => rmSync(project, { recursive: true, force: true }));
  return project;
}
