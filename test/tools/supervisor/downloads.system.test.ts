import { execSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished, vi } from 'vitest';
import { AgentClient } from '../../../src/entries/supervisor.ts';
import { nodeFileLayer } from '../../../src/storage/file/node-file-layer.ts';
import { download } from '../../../src/tools/supervisor/agent/archive.ts';
import { checkDeploy } from '../../../src/tools/supervisor/agent/source.ts';
import { Agents } from './agents.ts';

const agents = new Agents();
const OTHER = 'a'.repeat(64);

/**
 * Opens an agent and an HTTP server for the archive that `script` prints. The script runs in a folder that contains the
 * file `app` and the folder `bin`.
 */
async function open(script = 'ln -s ../app bin/app; tar -czf - .') {
  const versions = agents.folder();
  const directory = agents.folder();
  const env = { ...process.env, VERSIONS: versions };
  const archive = execSync(`echo new >app; mkdir bin; ${script}`, { cwd: agents.folder(), env });
  const serve = vi.fn((response: ServerResponse): unknown => response.end(archive));
  const server = createServer((_, response) => void serve(response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/shop.tgz?token=hidden`;
  const source = { url, sha256: createHash('sha256').update(archive).digest('hex') };
  const agent = await agents.open({ directory, versions, version: '1' });
  return { agent, directory, versions, archive, server, serve, source };
}

it('deploys a downloaded version for a client, and never downloads or replaces it again', async () => {
  const { agent, directory, versions, serve, source } = await open();
  agent.setPrograms({});
  const client = new AgentClient(directory);
  await client.deploy('2', source);
  expect([agent.status().rollout?.to, readdirSync(versions)]).toEqual(['2', ['2']]);
  expect(readFileSync(join(versions, '2/bin/app'), 'utf8')).toBe('new\n');
  await agent.fetch('2', { ...source, sha256: source.sha256.toUpperCase() });
  await expect(client.deploy('2', { ...source, sha256: OTHER })).rejects.toThrow('exists already');
  mkdirSync(join(versions, '3'));
  await expect(agent.fetch('3', source)).rejects.toThrow('is unknown');
  await expect(agent.fetch('3/../4', source)).rejects.toMatchObject({ option: 'version' });
  expect(serve).toHaveBeenCalledOnce();
  expect(['2', '4'].map((version) => agent.downloads.lacks(version))).toEqual([false, true]);
});

it.each([
  ['tar -cPf - --transform s,^,../../, app', 'the path'],
  ['tar -cPf - --transform s,^,$VERSIONS/, app', 'the path'],
  ['ln -s $VERSIONS bin/out; tar -cf - .', 'the link'],
  ['ln -s ../missing out; tar -cf - .', 'the link'],
  ['ln -s .. bin/up; ln -s bin/up/.. out; tar -cf - .', 'the link'],
  ['ln -s $VERSIONS out; tar -cf - --transform s,^app,out/app, out app', 'tar'],
  ['seq 1000', 'tar'],
  ['tar -cf - -T /dev/null', 'no files'],
])('refuses the archive of `%s`, and leaves no file', async (script, reason) => {
  const { agent, versions, source } = await open(script);
  await expect(agent.fetch('2', source)).rejects.toThrow(reason);
  expect(readdirSync(versions)).toEqual([]);
});

it.each<[string, (response: ServerResponse) => unknown]>([
  ['its SHA-256 is', (response) => response.end('other')],
  [
    'the server sent Content-Encoding: gzip',
    (response) => response.setHeader('content-encoding', 'gzip').end(gzipSync('tar')),
  ],
  ['the server answered 404', (response) => response.writeHead(404).end()],
  ['other side closed', (response) => response.write('half', () => response.socket!.end())],
])('fails a download with "%s", without leaking the token or leaving files', async (reason, answer) => {
  const { agent, versions, serve, source } = await open();
  serve.mockImplementation(answer);
  await expect(agent.fetch('2', source)).rejects.toThrow(`/shop.tgz: ${reason}`);
  expect(readdirSync(versions)).toEqual([]);
});

it.each(['aborted', 'closed'])('stops and cleans up a download that is %s', async (how) => {
  const { agent, versions, server, serve, source } = await open();
  serve.mockImplementation((response) => response.write('half'));
  const end = new AbortController();
  server.on('request', () => (how === 'closed' ? void agent.close() : end.abort()));
  await expect(agent.fetch('2', source, { signal: end.signal })).rejects.toThrow(how);
  await agent.close();
  expect(readdirSync(versions)).toEqual([]);
});

it('limits the size of a download', async () => {
  const { versions, archive, source } = await open();
  const within = (bytes: number) => download(source, join(versions, 'file'), new AbortController().signal, bytes);
  await within(archive.length);
  await expect(within(archive.length - 1)).rejects.toThrow('more than');
});

it.each([
  [{ sha256: OTHER }, 'url'],
  [{ url: 'file:///shop.tgz', sha256: OTHER }, 'url'],
  [{ url: 'https://ann:hidden@shop.test', sha256: OTHER }, 'url'],
  [{ url: 'https://shop.test' }, 'sha256'],
  [{ url: 'https://shop.test', sha256: `${OTHER}a` }, 'sha256'],
])('rejects the source %j because of its %s', (source, option) => {
  expect(() => checkDeploy(source)).toThrow(`${option} is`);
});

it('fails a download when the version folder cannot be synced to disk', async () => {
  const { agent, source } = await open();
  const sync = vi.spyOn(nodeFileLayer, 'syncDirectory').mockRejectedValue(new Error('EIO'));
  onTestFinished(() => sync.mockRestore());
  for (let i = 0; i < 2; i++) await expect(agent.fetch('2', source)).rejects.toThrow('EIO');
});

it('retries a download after status 503', async () => {
  const { agent, versions, serve, source } = await open();
  serve.mockImplementationOnce((response) => response.writeHead(503).end());
  await agent.fetch('2', source);
  expect(readdirSync(versions)).toEqual(['2']);
});

it('gives up a download after three attempts, and leaves no files', async () => {
  const { agent, versions, serve, source } = await open();
  serve.mockImplementation((response) => response.writeHead(503).end());
  await expect(agent.fetch('2', source)).rejects.toMatchObject({ code: 'no-such-version' });
  expect([serve.mock.calls.length, readdirSync(versions)]).toEqual([3, []]);
});

it.each(['before', 'during'])('accepts a version that another agent installs %s its own download', async (when) => {
  const { agent, versions, archive, serve, source } = await open();
  const other = await agents.open({ directory: agents.folder(), versions, version: '1' });
  if (when === 'before') await other.fetch('2', source);
  else serve.mockImplementationOnce((response) => other.fetch('2', source).finally(() => response.end(archive)));
  await agent.fetch('2', source);
  expect([readdirSync(versions), serve.mock.calls.length]).toEqual([['2'], when === 'before' ? 1 : 2]);
});
