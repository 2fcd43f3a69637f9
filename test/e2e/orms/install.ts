import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { installPackages } from '../../../scripts/bench-packages.js';

/** Installs the ORMs unless they are there, and generates the client of Prisma. */
export function installOrms(): void {
  const folder = new URL('./', import.meta.url);
  installPackages(folder);
  // Prisma would download its engine for migrations, which is not needed, and look for updates.
  const env = { ...process.env, PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: '1' };
  const command = ['node_modules/prisma/build/index.js', 'generate', '--schema', 'schema.prisma'];
  execFileSync(process.execPath, command, { cwd: fileURLToPath(folder), env, stdio: 'pipe' });
}
