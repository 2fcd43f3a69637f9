import { execFileSync } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { formatGpid, isRestartOf, parseGpid } from 'quorate/id';
import { localGpid } from 'quorate/id/node';
import { bundledForTests } from '../../e2e/process/bundle.ts';

const program = bundledForTests(['test/base/id/print-gpid.ts', 'test/base/id/thread-ids.ts']);
const address = { ip: '10.0.0.7', port: 4100 };

it('each process gets a different gpid, and the later process counts as a restart', () => {
  const [first, second] = [readChildGpid(), readChildGpid()].map(parseGpid);
  expect(isRestartOf(second!, first!)).toBe(true);
  expect(isRestartOf(parseGpid(formatGpid(localGpid({ ...address, nonce: false }))), second!)).toBe(false);
});

it.each([false, true])(
  'a worker thread warns of duplicate message ids unless it has a nonce (nonce: %s)',
  async (nonce) => {
    const { stderr } = new Worker(program('thread-ids'), { workerData: nonce, stderr: true, execArgv: [] });
    expect((await text(stderr)).includes('message ids repeat')).toBe(!nonce);
  },
);

/** Runs a child process that prints its gpid, and returns the output. */
function readChildGpid(): string {
  return execFileSync(process.execPath, [program('print-gpid')], { encoding: 'utf8' }).trim();
}
