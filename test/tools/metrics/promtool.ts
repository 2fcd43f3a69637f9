import { spawnSync } from 'node:child_process';
import { findProgram } from '../../support/servers/installed.ts';

/** Runs `promtool` and returns its errors and warnings, or an empty string if there are none. */
export function promtool(args: readonly string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync(findProgram('promtool')!, args, { input, encoding: 'utf8' });
  return status === 0 ? stderr : `${stdout}${stderr}` || `exit code ${status}`;
}
