import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { formatGpid, isRestartOf, messageIds, parseGpid, parseMessageId } from 'quorate/id';
import { localGpid } from 'quorate/id/node';
import { bundledForTests } from '../e2e/process/bundle.ts';

const program = bundledForTests(['test/id/print-gpid.ts', 'test/id/thread-ids.ts']);
const address = { ip: '10.0.0.7', port: 4100 };

it('each process gets a different gpid, and the later process counts as a restart', () => {
  const [first, second] = [readChildGpid(), readChildGpid()].map(parseGpid);
  expect(isRestartOf(second!, first!)).toBe(true);
  expect(isRestartOf(parseGpid(formatGpid(localGpid({ ...address, nonce: false }))), second!)).toBe(false);
});

it('the main thread and each worker thread make different message ids', async () => {
  const ids = [messageIds(localGpid(address)).next(), ...(await Promise.all([{}, {}, {}].map(firstIdOfThread)))];
  expect(new Set(ids).size).toBe(4);
  expect(ids.map((id) => parseMessageId(id).gpid.pid)).toEqual(Array(4).fill(process.pid));
});

it('the default nonces of worker threads differ in their low 20 bits, which are not random', async () => {
  const ids = await Promise.all([{}, {}].map(firstIdOfThread));
  const [first, second] = ids.map((id) => parseMessageId(id).gpid.nonce! % 2 ** 20);
  expect(first).not.toBe(second);
});

it.each([
  ['has no nonce', { nonce: false }],
  ['comes from the main thread', { gpid: formatGpid(localGpid({ ...address, nonce: true })) }],
])('a worker thread gets no message ids for a gpid that %s', async (_, data) => {
  expect(await firstIdOfThread(data)).toBe('invalid-option');
});

async function firstIdOfThread(workerData: object): Promise<string> {
  const [id] = await once(new Worker(program('thread-ids'), { workerData, execArgv: [] }), 'message');
  return id as string;
}

/** Runs a child process that prints its gpid, and returns the output. */
function readChildGpid(): string {
  return execFileSync(process.execPath, [program('print-gpid')], { encoding: 'utf8' }).trim();
}
