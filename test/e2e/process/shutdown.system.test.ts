import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bundledForTests } from './bundle.ts';

const program = bundledForTests(['test/e2e/process/shutdown-program.ts']);
const IN_ORDER = ['server', 'worker begins', 'worker ends', 'store'];

/** Runs a command as PID 1 of a new namespace, as in a container. */
const UNSHARE = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--kill-child'];
const canUnshare = spawnSync(UNSHARE[0]!, [...UNSHARE.slice(1), 'true']).status === 0;

async function start(flags: readonly string[] = [], wrapper: readonly string[] = []) {
  const [command, ...args] = [...wrapper, process.execPath, program('shutdown-program'), ...flags];
  const child = spawn(command!, args);
  onTestFinished(() => void child.kill('SIGKILL'));
  let [output, errors] = ['', ''];
  child.stdout.on('data', (data: Buffer) => (output += data.toString()));
  child.stderr.on('data', (data: Buffer) => (errors += data.toString()));
  const ended = once(child, 'close').then(([code, signal]: unknown[]) => {
    return { end: signal ?? code, lines: output.trim().split('\n').slice(1), errors };
  });
  const said = (text: string) => expect.poll(() => output).toContain(text);
  await said('ready');
  return { child, said, ended };
}

describe('stopOnSignals', () => {
  it.each(['SIGTERM', 'SIGINT'] as const)(
    'stops components in reverse order, then terminates the process with %s',
    async (signal) => {
      const { child, ended } = await start();
      child.kill(signal);
      expect(await ended).toEqual({ end: signal, lines: IN_ORDER, errors: '' });
    },
  );

  it('runs `exit` listeners, so that loggers can flush', async () => {
    const { child, ended } = await start(['exit']);
    child.kill('SIGTERM');
    expect(await ended).toMatchObject({ end: 'SIGTERM', lines: [...IN_ORDER, 'flushed'] });
  });

  it.each(['once', 'on'])(
    "waits for the program's own `process.%s` signal handler to finish a request",
    async (how) => {
      const { child, said, ended } = await start([how]);
      child.kill('SIGTERM');
      await said('store');
      child.stdin.end();
      const { end, lines, errors } = await ended;
      expect({ end, errors }).toEqual({ end: 0, errors: '' });
      expect(lines.toSorted()).toEqual([...IN_ORDER, 'handler', 'request finished'].sort());
    },
  );

  it('terminates the process on a signal that the program does not handle itself', async () => {
    const { child, ended } = await start(['on']);
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ end: 'SIGINT', lines: IN_ORDER });
  });

  it.each([
    ['onError', ['onError: Error'], /^$/],
    ['log', ['error: a part of the program did not stop'], /^$/],
    ['a warning', [], /QuorateWarning: a part of the program did not stop: the worker is stuck/],
  ])('reports a failing stop function through %s, and stops the other components', async (how, report, errors) => {
    const { child, ended } = await start(['throws', how]);
    child.kill('SIGTERM');
    const lines = ['server', 'worker begins', ...report, 'store'];
    expect(await ended).toEqual({ end: 'SIGTERM', lines, errors: expect.stringMatching(errors) });
  });

  it('moves on when a component exceeds `timeoutMs`, but waits for that component before exiting', async () => {
    const { child, said, ended } = await start(['hangs', 'limit', 'onError']);
    child.kill('SIGTERM');
    await said('store');
    child.stdin.end();
    const lines = ['server', 'worker begins', 'onError: TimeoutError', 'store', 'worker ends'];
    expect(await ended).toMatchObject({ end: 'SIGTERM', lines });
  });

  it('ignores an unhandled `ClosedError` rejection during shutdown', async () => {
    const { child, ended } = await start(['closed']);
    child.kill('SIGTERM');
    expect(await ended).toEqual({ end: 'SIGTERM', lines: IN_ORDER, errors: '' });
  });

  it.each([[[]], [['once']]])('terminates immediately on a second signal, with the handlers %j', async (flags) => {
    const { child, said, ended } = await start(['hangs', ...flags]);
    child.kill('SIGTERM');
    await said('worker begins');
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ end: 'SIGINT', lines: expect.not.arrayContaining(['store']) });
  });

  it('finishes the shutdown if a handler removes itself and re-raises the signal, as Nest does', async () => {
    const { child, said, ended } = await start(['hangs', 'raises']);
    child.kill('SIGTERM');
    await said('raised');
    child.stdin.end();
    expect(await ended).toMatchObject({ end: 'SIGTERM', lines: expect.arrayContaining(IN_ORDER) });
  });

  it.runIf(canUnshare)('exits with code 143 as PID 1, which the kernel does not terminate by signal', async () => {
    const { child, said, ended } = await start([], UNSHARE);
    await said('ready as 1\n');
    process.kill(Number.parseInt(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8')), 'SIGTERM');
    expect(await ended).toEqual({ end: 143, lines: IN_ORDER, errors: '' });
  });
});
