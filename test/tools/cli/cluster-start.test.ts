import { once } from 'node:events';
import { readdir, writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { systemClock } from '../../../src/entries/core.ts';
import { RaftNode } from '../../../src/raft/node.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { Authority } from '../../transport/certificates.ts';
import { bearer, TOKEN } from '../inspect/ask.ts';
import { latestSighupHandler, quorate, start } from './in-process.ts';

afterEach(() => void vi.restoreAllMocks());

async function fileWith(text: string): Promise<string> {
  const path = join(await temporaryDirectory(), 'file');
  await writeFile(path, text, { mode: 0o600 });
  return path;
}

/** Runs the only member of a cluster until it is disposed of. */
async function startMember(directory: string, ...flags: string[]) {
  const [port] = await freePorts(1);
  const at = ['--member', `a=127.0.0.1:${port}`];
  const status = vi.spyOn(RaftNode.prototype, 'status');
  const { printed, code } = start(['cluster', 'start', '--id', 'a', '--directory', directory, ...at, ...flags]);
  await expect.poll(() => printed.out + printed.error, { interval: 2 }).toContain('a leads');
  const node = status.mock.contexts.at(-1) as RaftNode;
  status.mockRestore();
  const hangUp = latestSighupHandler();
  const stop = async (): Promise<void> => {
    hangUp();
    await code;
  };
  return { at, node, printed, code, stop, [Symbol.asyncDispose]: stop };
}

it('`cluster start` requires the token on the HTTP and etcd ports, and exits with 0 on a signal', async () => {
  const [etcd] = await freePorts(1);
  const flags = ['--http-port', '0', '--etcd-port', String(etcd), '--token-file', await fileWith(`${TOKEN}\n`)];
  await using member = await startMember(await temporaryDirectory(), ...flags);
  const page = new URL('status', /http:[^;]+/.exec(member.printed.out)![0]);
  const range = `http://127.0.0.1:${etcd}/v3/kv/range`;
  const statuses = [];
  for (const token of [{}, bearer]) {
    const headers = { ...token, connection: 'close' };
    statuses.push((await fetch(page, { headers })).status);
    statuses.push((await fetch(range, { headers, method: 'POST', body: '{"key":"YQ=="}' })).status);
  }
  expect(statuses).toEqual([401, 401, 200, 200]);
  await member.stop();
  expect(await member.code).toBe(0);
});

it('`cluster start --etcd-ca-file` requires etcd client certificates instead of the token', async () => {
  const [port] = await freePorts(1);
  const authority = await Authority.create('tests');
  const { ca, cert, key } = await authority.issue('a');
  const flags = ['--http-port', '0', '--etcd-port', String(port), '--token-file', await fileWith(TOKEN)];
  for (const [name, pem] of Object.entries({ ca, cert, key })) flags.push(`--etcd-${name}-file`, await fileWith(pem));
  await using _member = await startMember(await temporaryDirectory(), ...flags);
  const read = async (identity: object): Promise<unknown> => {
    const options = { method: 'POST', agent: false, servername: 'a', ca, ...identity };
    const sent = request(`https://127.0.0.1:${port}/v3/kv/range`, options).end('{"key":"YQ=="}');
    const [response] = await once(sent, 'response');
    return response.resume().statusCode;
  };
  expect(await read({ cert, key })).toBe(200);
  await expect(read({})).rejects.toThrow();
});

it("`cluster start --max-bytes` sets the store's size limit", async () => {
  await using member = await startMember(await temporaryDirectory(), '--max-bytes', '7000000');
  expect((await quorate('cluster', 'status', ...member.at)).out).toContain('of at most 7000000');
});

it('`cluster start` fails without writing any data when --key-file does not exist', async () => {
  const directory = await temporaryDirectory();
  const flags = ['--id', 'a', '--member', 'a=127.0.0.1:0', '--directory', directory];
  const { error } = await quorate('cluster', 'start', ...flags, '--key-file', join(directory, 'lost-keys'));
  expect(error).toContain('lost-keys');
  expect(await readdir(directory)).toEqual([]);
});

it('`cluster backup` of a running member passes `journal check`', async () => {
  await using member = await startMember(await temporaryDirectory());
  const target = join(await temporaryDirectory(), 'backup');
  expect(await quorate('cluster', 'backup', target, ...member.at)).toMatchObject({ code: 0 });
  expect(await quorate('journal', 'check', target)).toMatchObject({ code: 0 });
});

it('`cluster start` refuses a directory that belongs to another Raft group', async () => {
  const directory = await temporaryDirectory();
  await using streams = await startMember(directory, '--group', 'streams');
  await streams.node.read();
  await streams.stop();
  const store = await quorate('cluster', 'start', '--id', 'a', '--directory', directory, ...streams.at);
  expect(streams.printed.error).toBe('');
  expect(store).toMatchObject({ code: 2, error: expect.stringMatching(/holds the group streams.*the group store/) });
});

it('`cluster start` exits with 1 when the Raft node fails', async () => {
  await using member = await startMember(await temporaryDirectory());
  member.node.emit('failed', new Error('the disk is gone') as never);
  expect(await member.code).toBe(1);
  expect(member.printed.error).toContain('the disk is gone');
});

it('`cluster start` prints a problem only when two consecutive checks detect it', async () => {
  const { after } = systemClock;
  let check = (): void => {};
  vi.spyOn(systemClock, 'after').mockImplementation((ms, callback) => {
    if (ms !== 3000) return after(ms, callback);
    check = callback;
    return () => {};
  });
  await using member = await startMember(await temporaryDirectory());
  const well = member.node.status();
  const moved = { ...well, addresses: { a: 'old:1' } };
  const status = vi.spyOn(member.node, 'status');
  const printed = [moved, well, moved, moved, moved, well, well, moved, moved].map((next) => {
    status.mockReturnValue(next);
    member.printed.error = '';
    check();
    return /PROBLEM|resolved/.exec(member.printed.error)?.[0] ?? '';
  });
  status.mockRestore();
  expect(printed).toEqual(['', '', '', 'PROBLEM', '', 'resolved', '', '', 'PROBLEM']);
});

it('`cluster start` accepts a member address beyond loopback without a secret only with --no-secret', async () => {
  const [port] = await freePorts(1);
  const flags = ['--id', 'a', '--member', `a=0.0.0.0:${port}`, '--listen', `127.0.0.1:${port}`];
  const command = ['cluster', 'start', ...flags, '--directory', await temporaryDirectory()];
  expect((await quorate(...command)).error).toContain('secret is not set');
  const { printed, code } = start([...command, '--no-secret']);
  await expect.poll(() => printed.out + printed.error, { interval: 2 }).toMatch(/a leads|secret/);
  expect(printed.out).toContain('a leads');
  latestSighupHandler()();
  expect(await code).toBe(0);
});

it('`cluster start` refuses --no-secret together with --secret-file', async () => {
  const flags = ['--id', 'a', '--member', 'a=127.0.0.1:0', '--directory', await temporaryDirectory(), '--no-secret'];
  const { error } = await quorate('cluster', 'start', ...flags, '--secret-file', await fileWith('x'.repeat(32)));
  expect(error).toContain('--no-secret contradicts --secret-file');
});
