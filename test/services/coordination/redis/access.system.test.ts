import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectRedis } from '../../../../src/entries/coordination/redis.ts';
import { runCommand } from '../../../../src/tools/cli/run.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis } from '../../../support/servers/redis.ts';
import { writeTlsFiles } from '../../../support/servers/tls-files.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';

async function start(...config: readonly string[]) {
  const server = await startRedis(...config);
  onTestFinished(() => server.stop());
  return server;
}

describe.runIf(isInstalled('redis'))('connecting to Redis', () => {
  it('authenticates with certificates and a user, from code and from the CLI', async () => {
    await using files = await writeTlsFiles();
    const { tls, paths, parameters } = files;
    const [port] = await freePorts(1);
    const certificates = [`tls-cert-file ${paths.cert}`, `tls-key-file ${paths.key}`, `tls-ca-cert-file ${paths.ca}`];
    await start(`tls-port ${port}`, ...certificates, 'user app on >se/cret ~* +@all');
    const options = { url: `redis://127.0.0.1:${port}`, username: 'app', password: 'se/cret' };
    await using store = await connectRedis({ ...options, tls });
    await store.put('a', '1');
    await expect(connectRedis({ ...options, tls: true })).rejects.toThrow(/certificate/);
    let out = '';
    const streams = { out: (text: string) => void (out += text), error: (text: string) => void (out += text) };
    await runCommand(['kv', 'get', 'a', '--store', `redis://app:se%2Fcret@127.0.0.1:${port}?${parameters}`], streams);
    expect(out.trim()).toBe('1');
  });

  it('does not reveal a rejected password in the error', async () => {
    const { port } = await start();
    const error = await connectRedis({ url: `redis://app:hidden@127.0.0.1:${port}` }).catch((e: unknown) => e);
    expect(error).toMatchObject({ code: 'unauthorized' });
    expect(inspect(error, { depth: 9 })).not.toContain('hidden');
  });

  it.each([
    ["the primary's password", 'secret', {}],
    ['`sentinelPassword`', 'other', { sentinelPassword: 'other' }],
  ])('authenticates to sentinels with %s', async (_, password, more) => {
    const primary = await start('user app on >secret ~* +@all');
    const sentinel = await start(`sentinel monitor main 127.0.0.1 ${primary.port} 1`, 'user app on >secret &* +@all');
    await sentinel.call('ACL', 'SETUSER', 'default', `>${password}`);
    await using store = await connectRedis({
      url: `redis+sentinel://app:secret@127.0.0.1:${sentinel.port}/main`,
      ...more,
    });
    expect(await store.get('a')).toBeNull();
  });

  it('warns when connected to a replica, but not to a primary', async () => {
    const primary = await start();
    const replica = await start(`replicaof 127.0.0.1 ${primary.port}`);
    const lines: string[] = [];
    for (const { port } of [primary, replica])
      await (await connectRedis({ url: `redis://127.0.0.1:${port}`, log: (_, line) => void lines.push(line) })).close();
    expect(lines).toEqual([expect.stringContaining('is a replica')]);
  });

  it("warns if the server's eviction policy could delete its keys", async () => {
    const { port } = await start('maxmemory 100mb', 'maxmemory-policy allkeys-lru');
    const lines: unknown[] = [];
    await (
      await connectRedis({ url: `redis://127.0.0.1:${port}`, log: (...line: unknown[]) => void lines.push(line) })
    ).close();
    expect(inspect(lines)).toContain('allkeys-lru');
  });
});
