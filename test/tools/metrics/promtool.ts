import { spawnSync } from 'node:child_process';
import { findProgram } from '../../support/servers/installed.js';

/** Runs `promtool`, and returns what it has to say against its input: nothing if all is well. */
export function promtool(args: readonly string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync(findProgram('promtool')!, args, { input, encoding: 'utf8' });
  return status === 0 ? stderr : `${stdout}${stderr}` || `exit code ${status}`;
}
