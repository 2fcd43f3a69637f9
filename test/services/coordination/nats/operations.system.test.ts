import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { jetstreamManager, type StreamConfig } from '@nats-io/jetstream';
import { connect, nkeys } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { connectNats } from '../../../../src/entries/coordination/nats.ts';
import { runCommand } from '../../../../src/tools/cli/run.ts';
import { isThorough } from '../../../support/budget.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startNatsWith } from '../../../support/servers/nats.ts';
import { writeTlsFiles } from '../../../support/servers/tls-files.ts';
import { until } from '../../../support/until.ts';

async function start(config = '') {
  const server = await startNatsWith(config);
  onTestFinished(() => server.stop());
  return { server, servers: `127.0.0.1:${server.port}` };
}

async function manage(servers: string) {
  const connection = await connect({ servers });
  onTestFinished(() => connection.close());
  const { streams } = await jetstreamManager(connection);
  return {
    update: (config: Partial<StreamConfig>) => streams.update('KV_quorate', config),
    messages: async () => (await streams.info('KV_quorate')).state.messages,
  };
}

async function getViaCli(url: string): Promise<string> {
  let out = '';
  const add = (text: string): void => void (out += text);
  await runCommand(['kv', 'get', 'a', '--store', url], { out: add, error: add });
  return out.trim();
}

type KeyPair = ReturnType<typeof nkeys.createUser>;
const seedOf = (pair: KeyPair): string => Buffer.from(pair.getSeed()).toString();

function jwtOf(issuer: KeyPair, subject: KeyPair, nats: object): string {
  const claims = { iss: issuer.getPublicKey(), sub: subject.getPublicKey(), nats: { version: 2, ...nats } };
  const parts = [{ typ: 'JWT', alg: 'ed25519-nkey' }, claims];
  const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString('base64url')}`;
}

describe.runIf(isInstalled('nats'))('connecting to NATS', () => {
  const tlsOf = ({ ca, cert, key }: Record<string, string>): string =>
    `tls { ca_file: "${ca}", cert_file: "${cert}", key_file: "${key}", verify: true, timeout: 20 }`;

  it('authenticates with certificates and an NKey, from code and from the CLI', async () => {
    await using files = await writeTlsFiles();
    const user = nkeys.createUser();
    const { servers } = await start(
      `${tlsOf(files.paths)}\nauthorization { users: [{ nkey: ${user.getPublicKey()} }] }`,
    );
    await using store = await connectNats({ servers, tls: files.tls, nkey: seedOf(user) });
    await store.put('a', '1');
    const file = await files.write('seed', seedOf(user));
    expect(await getViaCli(`nats://${servers}?${files.parameters}&nkey-file=${file}`)).toBe('1');
    await expect(connectNats({ servers, tls: files.tls })).rejects.toMatchObject({ code: 'unauthorized' });
  });

  it('refuses a certificate for another address, and a server without TLS', async () => {
    await using files = await writeTlsFiles('127.0.0.2');
    const [other, plain] = [await start(tlsOf(files.paths)), await start()];
    await expect(connectNats({ servers: other.servers, tls: files.tls })).rejects.toThrow(/certificate/);
    await expect(connectNats({ servers: plain.servers, tls: true })).rejects.toMatchObject({ code: 'wrong-server' });
  });

  it('accepts a credentials file, even with Windows line endings', async () => {
    const [operator, system, account] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createAccount()];
    const user = nkeys.createUser();
    const free = { subs: -1, data: -1, payload: -1 };
    const preload = (pair: KeyPair, more: object): string =>
      `${pair.getPublicKey()}: "${jwtOf(operator, pair, { type: 'account', limits: { ...free, conn: -1, wildcards: true, ...more } })}"`;
    const { servers } = await start(`operator: "${jwtOf(operator, operator, { type: 'operator' })}"
      system_account: ${system.getPublicKey()}
      resolver: MEMORY
      resolver_preload { ${preload(system, {})}, ${preload(account, { disk_storage: -1, streams: -1, consumer: -1 })} }`);
    const block = (name: string, text: string) => `-----BEGIN ${name}-----\r\n${text}\r\n------END ${name}------\r\n`;
    const credentials =
      block('NATS USER JWT', jwtOf(account, user, { type: 'user', ...free })) + block('USER NKEY SEED', seedOf(user));
    await using store = await connectNats({ servers, credentials });
    await store.put('a', '1');
    await using files = await writeTlsFiles();
    expect(await getViaCli(`nats://${servers}?credentials-file=${await files.write('creds', credentials)}`)).toBe('1');
    await expect(connectNats({ servers, credentials: 'app.creds' })).rejects.toMatchObject({ option: 'credentials' });
  });

  it('closes the socket when the server never responds', async () => {
    const mute = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void mute.close());
    await once(mute, 'listening');
    const closed = once(mute, 'connection').then(([socket]) => once((socket as Socket).resume(), 'close'));
    const servers = `127.0.0.1:${(mute.address() as AddressInfo).port}`;
    await expect(connectNats({ servers, callTimeoutMs: 500 })).rejects.toMatchObject({ outcome: 'failed' });
    await closed;
  });
});

describe.runIf(isInstalled('nats'))('a NATS bucket', () => {
  it('does not resurrect a deleted key after an operator enables history', async () => {
    const { servers } = await start();
    await using store = await connectNats({ servers });
    const { update, messages } = await manage(servers);
    await update({ max_msgs_per_subject: 5 });
    await store.put('a', '1', { session: await store.openSession({ ttlMs: 20_000 }) }); // its tombstone is never kept
    await store.delete('a');
    await until(async () => (await messages()) < 2);
    expect(await store.get('a')).toBeNull();
  });

  it('is refused when its settings would lose keys', async () => {
    const { servers } = await start();
    await (await connectNats({ servers })).close();
    const { update } = await manage(servers);
    await update({ max_bytes: 100_000, discard: 'old' });
    await expect(connectNats({ servers })).rejects.toThrow(/discard policy new/);
    await update({ max_age: 3600e9, discard: 'new' });
    await expect(connectNats({ servers })).rejects.toThrow(/no max_age/);
  });

  it('loses no key when it is full, and lets keys be deleted', async () => {
    const { servers } = await start();
    await (await connectNats({ servers })).close();
    await (await manage(servers)).update({ max_bytes: 2000 });
    await using store = await connectNats({ servers });
    const fill = async (): Promise<void> => {
      for (let n = 0; ; n++) await store.put(`${n}`, '');
    };
    await expect(fill()).rejects.toMatchObject({ code: 'store-full', outcome: 'failed' });
    expect([await store.delete('0'), await store.get('0')]).toEqual([true, null]);
  });

  it('keeps its id across restarts and updates, and notifies watches and `onError` when replaced', async () => {
    const { server, servers } = await start();
    const errors: unknown[] = [];
    await using store = await connectNats({ servers, pollMs: 100, onError: (error) => errors.push(error) });
    await store.put('a', 'old');
    const { cluster } = store;
    await server.restart();
    await (await manage(servers)).update({ max_bytes: 100_000 });
    await server.restart();
    await using second = await connectNats({ servers });
    expect([second.cluster]).toEqual([cluster ?? 'one']);
    const events = store.watch('')[Symbol.asyncIterator]();
    await events.next();
    await server.replace();
    await using third = await connectNats({ servers });
    await third.put('a', 'new');
    expect((await events.next()).value).toMatchObject({ type: 'resync', entries: [{ text: 'new' }] });
    expect(store.cluster).toBe(third.cluster);
    expect(errors).toContainEqual(expect.objectContaining({ code: 'went-back' }));
  });

  it.runIf(isThorough)('needs less than twice as many requests per lock with 100 clients as with 10', async () => {
    const { server, servers } = await start();
    const open = () => connectNats({ servers, pollMs: 10_000, callTimeoutMs: 60_000 });
    const requests = async () => (await server.monitor<{ in_msgs: number }>('varz')).in_msgs;
    const cost = async (clients: number): Promise<number> => {
      const stores = await Promise.all(Array.from({ length: clients }, open));
      const before = await requests();
      await Promise.all(stores.map((store) => new Mutex(store, 'job', { ttlMs: 600_000 }).run(() => {})));
      const each = ((await requests()) - before) / clients;
      await Promise.all(stores.map((store) => store.close()));
      return each;
    };
    const [few, many] = [await cost(10), await cost(100)];
    expect(many).toBeLessThan(2 * few);
  });

  it('serves an up-to-date limited listing without transferring all keys', async () => {
    const { server, servers } = await start();
    await using store = await connectNats({ servers, callTimeoutMs: 60_000 });
    await Promise.all(Array.from({ length: 1200 }, (_, n) => store.put(`due/${2000 + n}`, '')));
    const first = async (limit: number) => (await store.list('due/', { limit })).entries.map(({ key }) => key);
    await first(2);
    await store.put('due/1000', '');
    await store.put('due/9000', '');
    await store.delete('due/2000');
    const sent = async () =>
      (await server.monitor<{ connections: { out_bytes: number }[] }>('connz')).connections[0]!.out_bytes;
    const before = await sent();
    expect(await first(2)).toEqual(['due/1000', 'due/2001']);
    expect((await sent()) - before).toBeLessThan(10_000);
    expect((await first(1300)).slice(-2)).toEqual(['due/3199', 'due/9000']);
  });
});
