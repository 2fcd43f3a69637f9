import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';

const COMPILER = resolve('node_modules/typescript-native/bin/tsc');

/** Runs the native compiler in a folder, and returns the lines of its errors. */
export function typeErrors(cwd: string, args: readonly string[]): string[] {
  const command = [COMPILER, '--noEmit', '--singleThreaded', ...args];
  const { status, signal, stdout, stderr } = spawnSync(process.execPath, command, { cwd, encoding: 'utf8' });
  return status === 0 ? [] : `${stdout}${stderr}the compiler ended with ${status ?? signal}`.split('\n');
}
