import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectEtcd, type Fetch } from '../../../../src/entries/coordination/etcd.ts';
import { enableUsers, ETCD_USER as user, startEtcd } from '../../../support/servers/etcd.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { until } from '../../../support/until.ts';
import { Authority } from '../../../transport/certificates.ts';
import { putViaCli } from '../put-via-cli.ts';

describe.runIf(isInstalled('etcd'))('etcd with authentication', () => {
  let server: Awaited<ReturnType<typeof startEtcd>>;
  let endpoints = '';

  beforeAll(async () => {
    server = await startEtcd();
    endpoints = `http://127.0.0.1:${server.port}`;
    await enableUsers(server);
  });
  afterAll(() => server.stop());

  it('rejects a missing user, a wrong password, and a user without access to the prefix', async () => {
    for (const options of [{}, { ...user, password: 'wrong' }, { ...user, prefix: 'yours/' }]) {
      await expect(connectEtcd({ endpoints, ...options })).rejects.toMatchObject({ code: 'unauthorized' });
    }
  });

  it('gets a new token when the old token has expired, including for watches', async () => {
    let isExpired = false;
    const tokens = new Set<string>();
    const expiring: Fetch = (url, init) => {
      const { authorization: token } = init.headers as Record<string, string>;
      if (token === undefined) return fetch(url, init);
      tokens.add(token);
      const headers = { authorization: isExpired && tokens.size === 1 ? 'expired' : token };
      return fetch(url, { ...init, headers });
    };
    const store = await connectEtcd({ endpoints, ...user, fetch: expiring });
    isExpired = true;
    for await (const event of store.watch('')) {
      expect(event.type).toBe('resync');
      break;
    }
    await Promise.all([store.put('a', '1'), store.put('b', '2')]);
    expect(tokens.size).toBe(2);
    await store.close();
  });

  it('logs in again when a rebuilt server hangs on the old token', async () => {
    // Lengthens the Raft log.
    for (let n = 0; n < 50; n++) await server.post('auth/authenticate', { name: 'app', password: 'secret' });
    await using store = await connectEtcd({ endpoints, ...user, callTimeoutMs: 1000, onError: () => {} });
    await server.stop();
    server = await startEtcd({ ports: server.ports });
    await enableUsers(server);
    await until(async () => (await store.get('a')) === null);
  });
});

describe.runIf(isInstalled('etcd'))('etcd with TLS and users', async () => {
  const authority = await Authority.create('etcd');
  const nameless = await authority.issue('etcd', { commonName: '', names: [{ type: 'ip', value: '127.0.0.1' }] });
  let server: Awaited<ReturnType<typeof startEtcd>>;
  beforeAll(async () => enableUsers((server = await startEtcd({ tls: nameless }))));
  afterAll(() => server.stop());

  it('delivers a write made by the CLI to a watch', async () => {
    await using store = await connectEtcd({ endpoints: server.url, tls: nameless, ...user });
    const events = store.watch('')[Symbol.asyncIterator]();
    await events.next();
    await putViaCli(`etcd://app@127.0.0.1:${server.port}?prefix=mine/`, { ...nameless, password: 'secret' });
    expect((await events.next()).value).toMatchObject({ entry: { key: 'greeting' } });
  });

  it('explains why a client certificate with a common name is rejected', async () => {
    const connecting = connectEtcd({ endpoints: server.url, tls: await authority.identity('app'), ...user });
    await expect(connecting).rejects.toMatchObject({ code: 'unauthorized' });
    await expect(connecting).rejects.toThrow(/CommonName.*without a common name/);
  });
});
