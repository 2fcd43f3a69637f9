import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { isAlive, readProcessId, readProcess, signalAll } from '../../../src/tools/supervisor/run/processes.ts';

describe('a process', () => {
  it('is alive until it exits', async () => {
    const child = spawn('sleep', ['1000']);
    const id = readProcessId(child.pid!)!;
    expect(isAlive(id)).toBe(true);
    child.kill();
    await once(child, 'exit');
    expect(isAlive(id)).toBe(false);
  });

  it('is not confused with a process that has the same pid but another start time or boot', () => {
    const id = readProcessId(process.pid)!;
    expect(isAlive(id)).toBe(true);
    expect(isAlive({ ...id, startTicks: '1' })).toBe(false);
    expect(isAlive({ ...id, boot: 'another start of the machine' })).toBe(false);
  });

  it('is not alive as a zombie, although signal 0 still succeeds', async () => {
    // The shell execs `cat`, which never reaps its child. The shell would, so the child is killed only after the exec.
    const parent = spawn('sh', ['-c', 'sleep 1000 & echo $!; exec cat'], { stdio: ['pipe', 'pipe', 'ignore'] });
    const [line] = (await once(parent.stdout, 'data')) as [Buffer];
    const pid = Number(line.toString());
    parent.stdin.write('are you cat?');
    await once(parent.stdout, 'data');
    process.kill(pid, 'SIGKILL');
    await expect.poll(() => readProcess(pid)?.state).toBe('Z');
    expect(process.kill(pid, 0)).toBe(true);
    expect(isAlive(readProcessId(pid)!)).toBe(false);
    parent.kill();
    await once(parent, 'exit');
  });

  it('does not receive a signal meant for an earlier process with the same pid', async () => {
    const child = spawn('sleep', ['1000']);
    const facts = readProcess(child.pid!)!;
    signalAll([{ ...facts, startTicks: '1' }], 'SIGKILL');
    signalAll([facts], 'SIGTERM');
    expect(await once(child, 'exit')).toEqual([null, 'SIGTERM']);
  });
});
