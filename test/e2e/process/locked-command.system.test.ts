import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { CoordinationStore } from '../../../src/entries/coordination.ts';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { accessOf } from '../../../src/services/coordination/embedded/access.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { bundledForTests } from './bundle.ts';
import { freePorts } from './free-ports.ts';

const program = bundledForTests(['src/tools/cli/main.ts']);

/** Runs a shell script under a lock in a new store. */
async function runLocked(verb: string, script: string): Promise<{ quorate: ChildProcess; store: CoordinationStore }> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const directory = join(await temporaryDirectory(), 'a');
  const timing = { electionTimeoutMs: 150, heartbeatIntervalMs: 30 };
  const store = await openStore({ id: 'a', members: { a: address }, directory, ...timing });
  onTestFinished(() => store.close());
  const args = [verb, 'job', '--member', `a=${address}`, '--ttl', '2', '--', 'sh', '-c', script];
  const quorate = spawn(process.execPath, [program('main'), ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  return { quorate, store };
}

/** Waits until the only lease is renewed, which shows that quorate has finished starting the command. */
async function untilRenewed(store: CoordinationStore): Promise<void> {
  const access = accessOf(store);
  const ids = (await access.with({}).leasesAfter(0)).map(([, id]) => id);
  let last = Infinity;
  const hasRisen = async (): Promise<boolean> => {
    const before = last;
    last = (await access.remainingMs(ids))[0]!;
    return last > before;
  };
  await expect.poll(hasRisen).toBe(true);
}

/** Kills quorate while the script runs, and returns the script's output once all its processes have exited. */
async function outputAfterKill(verb: string, script: string): Promise<string> {
  const { quorate, store } = await runLocked(verb, script);
  const output = text(quorate.stdout!);
  await once(quorate.stdout!, 'readable');
  await untilRenewed(store);
  quorate.kill('SIGKILL');
  return output;
}

describe('a command under a lock', () => {
  it.each(['lock', 'elect'])('receives SIGTERM when `quorate %s` is killed', async (verb) => {
    const script = `trap 'echo ended; exit' TERM; echo started; sleep 10 & wait`;
    expect(await outputAfterKill(verb, script)).toBe('started\nended\n');
  });

  it('is killed together with its children if it ignores SIGTERM', async () => {
    const script = `trap '' TERM; (echo started; sleep 10; echo late) & wait`;
    expect(await outputAfterKill('lock', script)).toBe('started\n');
  });

  it('keeps its background processes if it exits normally', async () => {
    const { quorate } = await runLocked('lock', '(sleep 0.5; echo later) &');
    expect(await text(quorate.stdout!)).toBe('later\n');
  });
});
