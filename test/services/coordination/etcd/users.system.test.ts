import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectEtcd, type Fetch } from '../../../../src/entries/coordination/etcd.js';
import { startEtcd } from '../../../engines/etcd.js';
import { isInstalled } from '../../../engines/installed.js';

describe.runIf(isInstalled('etcd'))('etcd with authentication', () => {
  let server: Awaited<ReturnType<typeof startEtcd>>;
  let endpoints = '';

  beforeAll(async () => {
    server = await startEtcd();
    endpoints = `http://127.0.0.1:${server.port}`;
    const keys = { key: btoa('mine/'), range_end: btoa('mine0') };
    await ask('user/add', { name: 'root', password: 'secret' });
    await ask('user/add', { name: 'app', password: 'secret' });
    await ask('role/add', { name: 'root' });
    await ask('role/add', { name: 'app' });
    await ask('role/grant', { name: 'app', perm: { permType: 'READWRITE', ...keys } });
    await ask('user/grant', { user: 'root', role: 'root' });
    await ask('user/grant', { user: 'app', role: 'app' });
    await ask('enable', {});
  });
  afterAll(() => server.stop());

  async function ask(path: string, body: object): Promise<void> {
    const response = await fetch(`${endpoints}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) });
    expect(await response.json()).toHaveProperty('header');
  }

  const user = { username: 'app', password: 'secret', prefix: 'mine/' };

  it('refuses those without a user, with a wrong password, and without a role for the keys', async () => {
    for (const options of [{}, { ...user, password: 'wrong' }, { ...user, prefix: 'yours/' }]) {
      await expect(connectEtcd({ endpoints, ...options })).rejects.toMatchObject({ code: 'unauthorized' });
    }
  });

  it('gets a new token when the old one has expired, also for watches', async () => {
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
});
