import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Mutex } from '../../../src/entries/coordination.ts';
import type { StoreMember } from '../../../src/entries/coordination/embedded.ts';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { quorate as run, start } from './in-process.ts';

describe('store commands', () => {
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

  it('`kv` puts, gets, lists and deletes keys', async () => {
    expect(await quorate('kv', 'put', 'greeting', 'hello')).toEqual({ code: 0, out: '', error: '' });
    expect(await quorate('kv', 'get', 'greeting')).toEqual({ code: 0, out: 'hello\n', error: '' });
    expect((await quorate('kv', 'list')).out).toBe('greeting\thello\n');
    const { out } = await quorate('kv', 'get', 'greeting', '--json');
    expect(JSON.parse(out)).toMatchObject({ key: 'greeting', value: 'hello' });
    expect((await quorate('kv', 'delete', 'greeting')).code).toBe(0);
    expect(await quorate('kv', 'get', 'greeting')).toEqual({ code: 1, out: '', error: '' });
  });

  it.each([
    [['n', '-5'], 'n', '-5'],
    [['n', '--json', '-.5'], 'n', '-.5'],
    [['n', '--', '--help'], 'n', '--help'],
    [['--', '-n', '--'], '-n', '--'],
  ])('`kv put` accepts keys and values that start with a dash: %j', async (args, key, value) => {
    expect((await quorate('kv', 'put', ...args)).code).toBe(0);
    expect((await store.get(key))?.text).toBe(value);
  });

  it('escapes control characters in keys and values on a terminal, but not in a pipe', async () => {
    const [key, value] = ['users/ann\t', 'Ann\x1b[2J\nusers/root\tadmin'];
    await store.put(key, value);
    const onTerminal = async (...args: readonly string[]): Promise<string> => {
      let out = '';
      await runCommand([...args, '--member', member], { out: (text) => (out += text), error() {}, isTerminal: true });
      return out;
    };
    expect(await onTerminal('kv', 'list', 'users/')).toBe('users/ann\\t\tAnn\\u001b[2J\\nusers/root\\tadmin\n');
    expect(await onTerminal('kv', 'get', key)).toBe('Ann\\u001b[2J\nusers/root\tadmin\n');
    expect(JSON.parse(await onTerminal('kv', 'list', 'users/', '--json'))).toMatchObject({ key, value });
    expect((await quorate('kv', 'list', 'users/')).out).toBe(`${key}\t${value}\n`);
    expect((await quorate('kv', 'get', key)).out).toBe(`${value}\n`);
  });

  it("escapes control characters in the name of a lock's owner", async () => {
    const mutex = new Mutex(store, 'owned', { owner: 'ann\x1b[2J\nquorate: done' });
    const { error } = await mutex.run(() => quorate('lock', 'owned', '--wait', '0', '--', 'true'));
    expect(error).toBe('quorate: another process holds owned: ann\\u001b[2J\\nquorate: done\n');
  });

  it('`kv list` matches by prefix, while `kv delete` removes only the exact key', async () => {
    for (const key of ['p/a', 'p/ab', 'p/b', 'p/c', 'q']) await store.put(key, '1');
    expect((await quorate('kv', 'delete', 'p/a')).code).toBe(0);
    expect((await quorate('kv', 'delete', 'p/a')).code).toBe(1);
    expect((await quorate('kv', 'list', 'p/')).out).toBe('p/ab\t1\np/b\t1\np/c\t1\n');
  });

  it('`kv watch` prints changes under a prefix until its output is closed', async () => {
    for (const key of ['w/a', 'w/b']) await store.put(key, '1');
    const closed = new AbortController();
    const { printed, code } = start(['kv', 'watch', 'w/', '--member', member], closed.signal);
    await expect.poll(() => printed.out).not.toBe('');
    for (const key of ['x', 'w/c']) await store.put(key, '2');
    await store.delete('w/a');
    await expect.poll(() => printed.out).toBe('is\tw/a\t1\nis\tw/b\t1\nput\tw/c\t2\ndelete\tw/a\n');
    closed.abort();
    expect(await code).toBe(0);
  });

  it('`kv watch` exits with 2 when the prefix is too long', async () => {
    expect(await quorate('kv', 'watch', 'k'.repeat(4097))).toMatchObject({ code: 2, out: '' });
  });

  it('`kv get` distinguishes an empty value from a missing key', async () => {
    await store.put('empty', '');
    expect(await quorate('kv', 'get', 'empty')).toEqual({ code: 0, out: '\n', error: '' });
  });

  it('`lock` gives up when the lock is held for longer than --wait', async () => {
    const grant = await new Mutex(store, 'busy').lock();
    const { code, error } = await quorate('lock', 'busy', '--wait', '0.1', '--', 'true');
    expect({ code, error }).toEqual({ code: 1, error: 'quorate: another process holds busy\n' });
    await grant.release();
  });

  it('`lock` reports which process holds the lock', async () => {
    const file = join(folder, 'holder');
    const held = quorate('lock', 'held', '--', 'sh', '-c', `echo > ${file}; while [ -e ${file} ]; do sleep 0.05; done`);
    await expect.poll(() => readFile(file, 'utf8').catch(() => null)).not.toBeNull();
    const { error } = await quorate('lock', 'held', '--wait', '0.1', '--', 'true');
    expect(error).toBe(`quorate: another process holds held: process ${process.pid} on ${hostname()}\n`);
    await rm(file);
    expect((await held).code).toBe(0);
  });

  it('`cluster start` closes the member when the etcd port is in use', async () => {
    const [port] = await freePorts(1);
    const taken = member.split(':')[1]!;
    const args = ['cluster', 'start', '--id', 'b', '--directory', join(folder, 'b'), '--member', `b=127.0.0.1:${port}`];
    for (let i = 0; i < 2; i++) {
      let error = '';
      expect(await runCommand([...args, '--etcd-port', taken], { out() {}, error: (text) => (error += text) })).toBe(1);
      expect(error).toContain(`127.0.0.1:${taken} is in use`);
    }
  });

  it('`cluster status` prints the leader, the revision and the key count', async () => {
    const { out } = await quorate('cluster', 'status');
    expect(out).toMatch(/^a {2}leads {2}127\.0\.0\.1:\d+\nrevision \d+, \d+ keys/);
    expect(JSON.parse((await quorate('cluster', 'status', '--json')).out)).toMatchObject({ leader: 'a', problems: [] });
  });

  it('`cluster remove` refuses an id that is not a member', async () => {
    const { code, error } = await quorate('cluster', 'remove', 'A');
    expect([code, error]).toEqual([1, 'quorate: A is not a member; the members are a [not-found]\n']);
  });

  it('`cluster status --group` prints only the members of the group', async () => {
    expect((await quorate('cluster', 'status', '--group', 'store')).out).toMatch(/^a {2}leads {2}\S+\n$/);
  });

  it.each([
    [['kv', 'get'], 'kv get needs a key'],
    [['kv', 'put', 'a'], 'kv put takes a key and a value'],
    [['kv', 'put', '', 'a'], 'it must be a non-empty string'],
    [['kv', 'get', 'k'.repeat(4097)], 'has 4097 bytes'],
    [['kv', 'put', 'a', '-x'], "Unknown option '-x'"],
    [['lock', 'job', '--grace', 'x', '--', 'true'], '--grace must be a number'],
    [['kv', 'take', 'a'], 'found take'],
    [['lock', 'job'], 'lock needs a command'],
    [['lock', 'job', '--ttl', 'x', '--', 'true'], '--ttl must be a number'],
    [['lock', 'job', '--ttl', '0.5', '--', 'true'], '--ttl must be a number from 1 to 86400, found 0.5'],
    [['kv', 'list', '--stroe', 'x'], "Unknown option '--stroe'; see"],
    [['cluster', 'start'], '--id must name this member'],
    [['cluster', 'start', '--id', 'a', '--directory', 'a', '--accept-plain'], '--accept-plain needs --key-file'],
    [['cluster', 'add', 'd'], 'must be ID=HOST:PORT'],
    [['cluster', 'remove'], 'cluster remove takes one ID, found nothing'],
    [['cluster', 'transfer', '--force'], '--force is not an option of cluster transfer'],
    [['cluster', 'backup', 'x', '--directory', 'a'], '--directory is not an option of cluster backup'],
    [['cluster', 'start', '--id', 'a', '--directory', 'a', '--rejoin'], '--rejoin needs --member for the others'],
    [['cluster', 'start', '--id', 'a', '--directory', 'a', '--http-port', '1', '--http-host', '::'], '--token-file'],
    [['cluster', 'status', '--cluster', ''], '--cluster'],
    [['kv', 'get', 'a', '--store', 'x:'], 'give one of them'],
  ])('rejects %j with an explanation', async (args, why) => {
    const { code, error } = await quorate(...args);
    expect(code).toBe(2);
    expect(error).toContain(why);
  });

  it('accepts options before the command name', async () => {
    let out = '';
    const streams = { out: (text: string) => void (out += text), error: () => {} };
    expect(await runCommand(['--json', '--member', member, 'cluster', 'status'], streams)).toBe(0);
    expect(JSON.parse(out)).toMatchObject({ leader: 'a' });
  });

  it.each([
    [['kv', '--help'], 'quorate kv get', 'quorate cluster'],
    [['help', 'kv'], 'quorate kv get', 'quorate cluster'],
    [['elect', '-h'], 'quorate elect', 'quorate kv'],
    [['cluster', 'start', '--help'], 'quorate cluster start', 'quorate journal'],
    [['journal', '--help'], 'quorate journal check', 'quorate lock'],
  ])('%j prints help for that command only', async (args, own, other) => {
    let out = '';
    expect(await runCommand(args, { out: (text) => void (out += text), error: () => {} })).toBe(0);
    expect(out).toContain(own);
    expect(out).not.toContain(other);
  });

  it('reports an unknown subcommand before requiring a store address', async () => {
    let error = '';
    await runCommand(['cluster', 'stop'], { out: () => {}, error: (text) => void (error += text) });
    expect(error).toContain('cluster needs one of start, status, add, remove, transfer, promote, backup, found stop');
  });

  it('`cluster status` rejects an external engine before connecting', async () => {
    let error = '';
    const streams = { out: () => {}, error: (text: string) => void (error += text) };
    expect(await runCommand(['cluster', 'status', '--store', `etcd://${member.slice(2)}`], streams)).toBe(2);
    expect(error).toContain('give the members with --member');
  });

  it('explains how to specify the store when no address is given', async () => {
    let error = '';
    const code = await runCommand(['kv', 'get', 'a'], { out: () => {}, error: (text) => void (error += text) });
    expect(code).toBe(2);
    expect(error).toContain('--member ID=HOST:PORT');
  });
});
