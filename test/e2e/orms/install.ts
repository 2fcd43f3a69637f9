import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { installPackages } from '../../../scripts/bench/packages.ts';

/** Installs the ORMs if they are missing, and generates the Prisma client. */
export function installOrms(): void {
  const folder = new URL('./', import.meta.url);
  installPackages(folder);
  // Stop Prisma from downloading its migration engine, which is not needed, and from checking for updates.
  const env = { ...process.env, PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: '1' };
  const command = ['node_modules/prisma/build/index.js', 'generate', '--schema', 'schema.prisma'];
  execFileSync(process.execPath, command, { cwd: fileURLToPath(folder), env, stdio: 'pipe' });
}
