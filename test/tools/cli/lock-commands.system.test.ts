import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Mutex } from '../../../src/entries/coordination.js';
import type { StoreMember } from '../../../src/entries/coordination/embedded.js';
import { openStore } from '../../../src/entries/coordination/node.js';
import { accessOf } from '../../../src/services/coordination/embedded/access.js';
import { runCommand } from '../../../src/tools/cli/run.js';
import { freePorts } from '../../process/free-ports.js';

describe('the commands that run another one', () => {
  let member: string;
  let store: StoreMember;
  let folder: string;
  beforeAll(async () => {
    const [port] = await freePorts(1);
    member = `a=127.0.0.1:${port}`;
    folder = await mkdtemp(join(tmpdir(), 'quorate-store-'));
    const timing = { electionTimeoutMs: 150, heartbeatIntervalMs: 30 };
    store = await openStore({
      id: 'a',
      members: { a: `127.0.0.1:${port}` },
      directory: join(folder, 'a'),
      ...timing,
    });
    await store.ready();
  });
  afterAll(async () => {
    await store.close();
    await rm(folder, { recursive: true });
  });

  async function quorate(...args: readonly string[]): Promise<{ code: number; out: string; error: string }> {
    let [out, error] = ['', ''];
    const streams = { out: (text: string) => void (out += text), error: (text: string) => void (error += text) };
    const [noun, ...others] = args;
    return { code: await runCommand([noun!, '--member', member, ...others], streams), out, error };
  }

  it('run a command under a lock, with its token, and end as it does', async () => {
    const file = join(folder, 'token');
    const { code } = await quorate('lock', 'job', '--', 'sh', '-c', `echo $QUORATE_TOKEN > ${file}; exit 3`);
    expect(code).toBe(3);
    expect(BigInt((await readFile(file, 'utf8')).trim())).toBeGreaterThan(0n);
    expect((await store.list('locks/')).entries).toEqual([]);
  });

  it.each(['lock', 'elect'])('do not take exit code 75 of the command for a lost lock: %s', async (verb) => {
    expect(await quorate(verb, 'mailer', '--', 'sh', '-c', 'exit 75')).toEqual({ code: 75, out: '', error: '' });
  });

  it('run a command with --wait 0 when the lock is free', async () => {
    expect((await quorate('lock', 'free', '--wait', '0', '--', 'sh', '-c', 'exit 3')).code).toBe(3);
  });

  it('skip a command with --wait 0 when another process holds the lock', async () => {
    const run = () => quorate('lock', 'held', '--wait', '0', '--', 'sh', '-c', 'exit 3');
    expect(await new Mutex(store, 'held').run(run)).toMatchObject({
      code: 1,
      error: 'quorate: another process holds held\n',
    });
  });

  it('end a command with all that it has started when the lock is lost', async () => {
    const file = join(folder, 'started');
    const running = quorate('lock', 'lost', '--ttl', '1', '--', 'sh', '-c', `sleep 60 & echo $! > ${file}; wait`);
    await expect.poll(() => readFile(file, 'utf8').catch(() => '')).toMatch(/\d/);
    const [place] = (await store.list('locks/lost/')).entries;
    const calls = accessOf(store).with({});
    await calls.revoke((await calls.get(place!.key))![4]);
    expect(await running).toMatchObject({ code: 75, error: expect.stringContaining('lost was lost') as string });
    const pid = (await readFile(file, 'utf8')).trim();
    const commandOf = (): Promise<string> => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    await expect.poll(commandOf).toBe(''); // gone, or dead and not yet forgotten by its parent
  });

  it('kill a command that ignores SIGTERM when its grace period is over', async () => {
    const file = join(folder, 'stubborn');
    const script = `trap '' TERM; echo > ${file}; sleep 4; echo late > ${file}`;
    const running = quorate('lock', 'stubborn', '--ttl', '1', '--grace', '0', '--', 'sh', '-c', script);
    await expect.poll(() => readFile(file, 'utf8').catch(() => null)).toBe('\n');
    const [place] = (await store.list('locks/stubborn/')).entries;
    const calls = accessOf(store).with({});
    await calls.revoke((await calls.get(place!.key))![4]);
    expect((await running).code).toBe(75);
    expect(await readFile(file, 'utf8')).toBe('\n');
  });
});
