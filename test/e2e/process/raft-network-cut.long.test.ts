import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { bundledForTests } from './bundle.ts';
import type { PartitionRunReport } from './cut-run.ts';
import { detectIsolation } from './network.ts';

const namespaceSupport = detectIsolation();
const skipped =
  'reason' in namespaceSupport
    ? ` (skipped: this machine allows no network namespaces: ${namespaceSupport.reason})`
    : '';

/** Servers must listen on all interfaces to be reachable from other namespaces. */
const [LISTEN, EVERYWHERE] = ['listen: { host: HOST, port }', "listen: { host: '0.0.0.0', port }"];

const program = bundledForTests(['test/e2e/process/cut-run.ts', 'examples/replicated-kv/server.ts'], {
  change: (source, path) => {
    if (!path.endsWith('/replicated-kv/server.ts')) return source;
    expect(source.split(LISTEN)).toHaveLength(2);
    return source.replace(LISTEN, EVERYWHERE);
  },
});

/**
 * Starts the run in a new namespace. `close` fires only after its servers have exited too, since they share its stderr.
 */
async function start(): Promise<{ child: ChildProcess; said: { output: string; errors: string } }> {
  const [command, ...args] = 'command' in namespaceSupport ? namespaceSupport.command : [];
  const child = spawn(command!, [...args, process.execPath, program('cut-run'), await temporaryDirectory()]);
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  const said = { output: '', errors: '' };
  child.stdout.on('data', (data: Buffer) => (said.output += data.toString()));
  child.stderr.on('data', (data: Buffer) => (said.errors += data.toString()));
  return { child, said };
}

describe.runIf(!skipped)(`three servers, each in a network namespace${skipped}`, () => {
  it('elects a new leader and stays linearizable when the leader is partitioned', async () => {
    const { child, said } = await start();
    await once(child, 'close');
    expect(said.errors).toBe('');
    const { leaders, linearizable, checked } = JSON.parse(said.output.split('\n')[1]!) as PartitionRunReport;
    expect({ linearizable, enough: checked > 200 }).toEqual({ linearizable: true, enough: true });
    expect(leaders[1]).not.toBe(leaders[0]);
    expect(leaders[2]).not.toBe(leaders[1]);
  });

  // The namespaces are anonymous, so they disappear with their last process.
  it.each(['SIGINT', 'SIGKILL'] as const)(
    'all servers exit when the parent process is killed by %s',
    async (signal) => {
      const { child } = await start();
      await once(child.stdout!, 'data');
      child.kill(signal);
      expect(await once(child, 'close')).toEqual([null, signal]);
    },
  );
});
