import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { formatGpid, isRestartOf, parseGpid } from 'quorate/id';
import { localGpid } from 'quorate/id/node';
import { bundledForTests } from '../../process/bundle.js';

const program = bundledForTests(['test/base/id/print-gpid.ts']);
const address = { ip: '10.0.0.7', port: 4100 };

it('the gpid differs in each run, and the later run is a restart', () => {
  const [first, second] = [startedProcess(), startedProcess()].map(parseGpid);
  expect(isRestartOf(second!, first!)).toBe(true);
  expect(isRestartOf(parseGpid(formatGpid(localGpid({ ...address, nonce: false }))), second!)).toBe(false);
});

/** Starts a process that prints its gpid, waits for its end, and returns what it printed. */
function startedProcess(): string {
  return execFileSync(process.execPath, [program('print-gpid')], { encoding: 'utf8' }).trim();
}
