import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Mutex } from '../../../src/entries/coordination.js';
import type { StoreMember } from '../../../src/entries/coordination/embedded.js';
import { openStore } from '../../../src/entries/coordination/node.js';
import { QuorateError } from '../../../src/entries/core.js';
import { accessOf } from '../../../src/services/coordination/embedded/access.js';
import { parseStoreCommand } from '../../../src/tools/cli/store/arguments.js';
import { runLocked } from '../../../src/tools/cli/store/locked-command.js';
import { freePorts } from '../../e2e/process/free-ports.js';
import { hangUpOfLast, quorate as run } from './in-process.js';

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

  const quorate = (...[noun, ...others]: readonly string[]) => run(noun!, '--member', member, ...others);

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

  it.each([
    new Error('the store is away'),
    new QuorateError('timeout', 'the store is away', { cause: new Error('refused') }),
  ])('do not take a failure of the store for a busy lock: %s', async (failure) => {
    const lock = vi.spyOn(Mutex.prototype, 'lock').mockRejectedValue(failure);
    onTestFinished(() => lock.mockRestore());
    expect((await quorate('lock', 'away', '--', 'true')).error).toContain('the store is away');
  });

  it('stop waiting for the lock on a signal, and end with 128 plus its number', async () => {
    await new Mutex(store, 'queue').run(async () => {
      const waiting = quorate('lock', 'queue', '--', 'true');
      await expect.poll(async () => (await store.list('locks/queue/')).entries, { interval: 2 }).toHaveLength(2);
      hangUpOfLast()();
      expect((await waiting).code).toBe(129);
    });
  });

  it('end a command at once whose lock was lost before it began', async () => {
    const grant = { token: 1n, signal: AbortSignal.abort(), release: vi.fn() };
    const lock = vi.spyOn(Mutex.prototype, 'lock').mockResolvedValue(grant as never);
    onTestFinished(() => lock.mockRestore());
    const file = join(folder, 'unlocked');
    expect((await quorate('lock', 'early', '--', 'sh', '-c', `sleep 20; echo > ${file}`)).code).toBe(75);
    await expect(readFile(file)).rejects.toThrow('ENOENT');
  });

  it('run a command with --wait 0 when the lock is free', async () => {
    expect((await quorate('lock', 'free', '--wait', '0', '--', 'sh', '-c', 'exit 3')).code).toBe(3);
  });

  it('skip a command with --wait 0 when another process holds the lock', async () => {
    const attempt = () => quorate('lock', 'held', '--wait', '0', '--', 'sh', '-c', 'exit 3');
    expect(await new Mutex(store, 'held').run(attempt)).toMatchObject({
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

  it('end with 128 plus the signal that ended the command, and with 127 if there is none to run', async () => {
    expect((await quorate('lock', 'codes', '--', 'sh', '-c', 'kill -s TERM $$')).code).toBe(143);
    expect((await quorate('lock', 'codes', '--', join(folder, 'missing'))).code).toBe(127);
  });

  it('run the command of a lost election again with a higher token, until a signal comes', async () => {
    const file = join(folder, 'terms');
    const script = `echo $QUORATE_TOKEN >> ${file}; exec sleep 60`;
    const tokens = async () => (await readFile(file, 'utf8')).match(/\d+/g)!.map(BigInt);
    const running = quorate('elect', 'boss', '--ttl', '1', '--', 'sh', '-c', script);
    await expect.poll(tokens).not.toEqual([]);
    const [place] = (await store.list('locks/election')).entries;
    const calls = accessOf(store).with({});
    await calls.revoke((await calls.get(place!.key))![4]);
    await expect.poll(async () => (await tokens()).length).toBeGreaterThan(1);
    hangUpOfLast()();
    await running;
    const [first, second] = await tokens();
    expect(second).toBeGreaterThan(first!);
  });

  it('run nothing on an engine without fencing tokens, unless --unsafe is given', async () => {
    const unfenced = { engine: 'redis', caps: { fencing: 'none' } };
    const call = parseStoreCommand(['lock', 'job', '--member', member, '--', 'true'], {});
    await expect(runLocked(unfenced as never, call as never, () => {})).rejects.toThrow('add --unsafe');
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
