import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Mutex } from '../../../src/entries/coordination.ts';
import type { StoreMember } from '../../../src/entries/coordination/embedded.ts';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { accessOf } from '../../../src/services/coordination/embedded/access.ts';
import { parseStoreCommand } from '../../../src/tools/cli/store/arguments.ts';
import { runLocked } from '../../../src/tools/cli/store/locked-command.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { latestSighupHandler, quorate as run } from './in-process.ts';

describe('quorate lock and quorate elect', () => {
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

  it('runs a command under a lock, passes the fencing token and forwards the exit code', async () => {
    const file = join(folder, 'token');
    const { code } = await quorate('lock', 'job', '--', 'sh', '-c', `echo $QUORATE_TOKEN > ${file}; exit 3`);
    expect(code).toBe(3);
    expect(BigInt((await readFile(file, 'utf8')).trim())).toBeGreaterThan(0n);
    expect((await store.list('locks/')).entries).toEqual([]);
  });

  it.each(['lock', 'elect'])("%s does not mistake the command's exit code 75 for a lost lock", async (verb) => {
    expect(await quorate(verb, 'mailer', '--', 'sh', '-c', 'exit 75')).toEqual({ code: 75, out: '', error: '' });
  });

  it.each([
    new Error('the store is away'),
    new QuorateError('timeout', 'the store is away', { cause: new Error('refused') }),
  ])('does not mistake a store failure for a busy lock: %s', async (failure) => {
    const lock = vi.spyOn(Mutex.prototype, 'lock').mockRejectedValue(failure);
    onTestFinished(() => lock.mockRestore());
    expect((await quorate('lock', 'away', '--', 'true')).error).toContain('the store is away');
  });

  it('stops waiting for the lock on a signal, and exits with 128 plus the signal number', async () => {
    await new Mutex(store, 'queue').run(async () => {
      const waiting = quorate('lock', 'queue', '--', 'true');
      await expect.poll(async () => (await store.list('locks/queue/')).entries, { interval: 2 }).toHaveLength(2);
      latestSighupHandler()();
      expect((await waiting).code).toBe(129);
    });
  });

  it('kills the command immediately if the lock was lost before it started', async () => {
    const grant = { token: 1n, signal: AbortSignal.abort(), release: vi.fn() };
    const lock = vi.spyOn(Mutex.prototype, 'lock').mockResolvedValue(grant as never);
    onTestFinished(() => lock.mockRestore());
    const file = join(folder, 'unlocked');
    expect((await quorate('lock', 'early', '--', 'sh', '-c', `sleep 20; echo > ${file}`)).code).toBe(75);
    await expect(readFile(file)).rejects.toThrow('ENOENT');
  });

  it('runs a command with --wait 0 when the lock is free', async () => {
    expect((await quorate('lock', 'free', '--wait', '0', '--', 'sh', '-c', 'exit 3')).code).toBe(3);
  });

  it('skips a command with --wait 0 when another process holds the lock', async () => {
    const attempt = () => quorate('lock', 'held', '--wait', '0', '--', 'sh', '-c', 'exit 3');
    expect(await new Mutex(store, 'held').run(attempt)).toMatchObject({
      code: 1,
      error: 'quorate: another process holds held\n',
    });
  });

  it('kills the command and its child processes when the lock is lost', async () => {
    const file = join(folder, 'started');
    const running = quorate('lock', 'lost', '--ttl', '1', '--', 'sh', '-c', `sleep 60 & echo $! > ${file}; wait`);
    await expect.poll(() => readFile(file, 'utf8').catch(() => '')).toMatch(/\d/);
    const [lockEntry] = (await store.list('locks/lost/')).entries;
    const calls = accessOf(store).with({});
    await calls.revoke((await calls.get(lockEntry!.key))![4]);
    expect(await running).toMatchObject({ code: 75, error: expect.stringContaining('lost was lost') as string });
    const pid = (await readFile(file, 'utf8')).trim();
    const commandOf = (): Promise<string> => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    await expect.poll(commandOf).toBe(''); // gone, or a zombie that its parent has not yet reaped
  });

  it('exits with 128 plus the signal that killed the command, or 127 if it is not found', async () => {
    expect((await quorate('lock', 'codes', '--', 'sh', '-c', 'kill -s TERM $$')).code).toBe(143);
    expect((await quorate('lock', 'codes', '--', join(folder, 'missing'))).code).toBe(127);
  });

  it('restarts the command with a higher token after losing and regaining leadership', async () => {
    const file = join(folder, 'terms');
    const script = `echo $QUORATE_TOKEN >> ${file}; exec sleep 60`;
    const tokens = async () => (await readFile(file, 'utf8')).match(/\d+/g)!.map(BigInt);
    const running = quorate('elect', 'boss', '--ttl', '1', '--', 'sh', '-c', script);
    await expect.poll(tokens).not.toEqual([]);
    const [lockEntry] = (await store.list('locks/election')).entries;
    const calls = accessOf(store).with({});
    await calls.revoke((await calls.get(lockEntry!.key))![4]);
    await expect.poll(async () => (await tokens()).length).toBeGreaterThan(1);
    latestSighupHandler()();
    await running;
    const [first, second] = await tokens();
    expect(second).toBeGreaterThan(first!);
  });

  it('requires --unsafe on an engine without fencing tokens', async () => {
    const unfenced = { engine: 'redis', caps: { fencing: 'none' } };
    const call = parseStoreCommand(['lock', 'job', '--member', member, '--', 'true'], {});
    await expect(runLocked(unfenced as never, call as never, () => {})).rejects.toThrow('add --unsafe');
  });

  it('kills a command that ignores SIGTERM once the grace period expires', async () => {
    const file = join(folder, 'stubborn');
    const script = `trap '' TERM; echo > ${file}; sleep 4; echo late > ${file}`;
    const running = quorate('lock', 'stubborn', '--ttl', '1', '--grace', '0', '--', 'sh', '-c', script);
    await expect.poll(() => readFile(file, 'utf8').catch(() => null)).toBe('\n');
    const [lockEntry] = (await store.list('locks/stubborn/')).entries;
    const calls = accessOf(store).with({});
    await calls.revoke((await calls.get(lockEntry!.key))![4]);
    expect((await running).code).toBe(75);
    expect(await readFile(file, 'utf8')).toBe('\n');
  });
});
