import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { openApp, type AppOptions } from '../../../../src/entries/app.ts';
import { resolveStoreChoice } from '../../../../src/tools/cli/store/choice.ts';
import { connectTo } from '../../../../src/tools/cli/store/connect.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { uncaughtDuring } from '../../../raft/node-cluster.ts';
import { Authority } from '../../../transport/certificates.ts';

const [a, b, c] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`) as [string, string, string];
const url = `quorate://a=${a}`;
const log = (): void => {};
let folder: string;
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'quorate-app-'))));
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const open = (id: string, at: string, more?: AppOptions) =>
  openApp(at, { id, directory: join(folder, id), log, ...more });

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

it('members and clients reread their certificate files', async () => {
  const issue = async (id: string, by: Authority): Promise<string> => {
    const files = Object.entries(await by.issue(id));
    return `${url}?${files.map(([name, pem]) => `${name}-file=${write(`${id}.${name}`, String(pem))}`).join('&')}`;
  };
  await using _member = await open('a', await issue('a', await Authority.create('one')));
  await using client = await openApp(await issue('web', await Authority.create('another')), { log });
  const shared = await Authority.create('shared');
  await Promise.all([issue('a', shared), issue('web', shared)]);
  expect(await client.store.get('key')).toBeNull();
});

it('the `secret-file` option can be repeated in a URL and on the command line', async () => {
  const files = ['old', 'next'].map((name) => write(name, `${name.repeat(8)}\n`));
  await using _member = await open('a', `${url}?secret-file=${files[0]}&secret-file=${files[1]}`);
  await using store = await connectTo(resolveStoreChoice({ 'secret-file': files.toReversed() }, { QUORATE_URL: url }));
  expect(await store.get('key')).toBeNull();
});

it("a client's ready() mentions the secret when the secret is wrong", async () => {
  await using _member = await open('a', url, { secret: 'x'.repeat(16) });
  await using client = await openApp(url, { secret: 'y'.repeat(16), log });
  await expect.poll(() => client.ready({ timeoutMs: 10 }).catch(String)).toContain('secret');
});

it('all services of a client use a new member once any service has discovered that member', async () => {
  await using old = await open('a', url);
  await using client = await openApp(url, { log });
  await client.store.put('key', 'value');
  await using _next = await open('b', `quorate://b=${b}`, { join: true });
  await old.member!.changeMembers({ type: 'add', member: { id: 'b', address: b } });
  await old.member!.changeMembers({ type: 'remove', member: 'a' });
  await client.jobs.queue('mails').add(1);
  await old.close();
  await client.streams.stream('sales').append({ data: 1 });
  expect(await client.store.get('key')).not.toBeNull();
});

it.each([{}, { encryption: { keys: [new Uint8Array(32).map((_, at) => at)] } }])(
  'a member can join after it was first started without `join` (%#)',
  async (more) => {
    await using first = await open('a', url);
    await (await open('b', `${url},b=${b},c=${c}`, more)).close();
    await using joined = await open('b', `quorate://b=${b}`, { ...more, join: true });
    await first.member!.changeMembers({ type: 'add', member: { id: 'b', address: b } });
    expect(await joined.store.get('key')).toBeNull();
  },
);

it('the `join` option does not admit a voter that was refused after losing its disk', async () => {
  const all = `${url},b=${b},c=${c}`;
  await using first = await open('a', all);
  await using second = await open('b', all);
  await using third = await open('c', all);
  await Promise.all([first.ready(), second.ready(), third.ready()]);
  await third.close();
  const empty = { directory: join(folder, 'empty'), onError: log };
  const uncaught = await uncaughtDuring(async () => {
    await (await open('c', all, empty)).close();
    await using returned = await open('c', all, { ...empty, join: true });
    await expect.poll(() => returned.member!.status().failed).toBeTruthy();
  });
  expect(uncaught).toContainEqual(expect.objectContaining({ code: 'journal-lost' }));
});

it('`exitOnFailure` reports a member failure to `onError`, and exits with code 1', async () => {
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  onTestFinished(() => exit.mockRestore());
  const [onError, failure] = [vi.fn(), new Error('the disk is broken')];
  await using app = await open('a', url, { exitOnFailure: true, onError });
  await app.ready();
  vi.spyOn(app.member!.journal, 'append').mockRejectedValue(failure);
  app.store.put('key', 'value').catch(log);
  await expect.poll(() => exit.mock.calls).toEqual([[1]]);
  expect(onError).toHaveBeenCalledWith(failure);
});
