import { beforeAll, describe, expect, it } from 'vitest';
import { isInstalled } from '../../../support/servers/installed.js';
import { BehindNginx, clientOf, WAYS } from './ways.js';
import { failure, promises, shop, UNKNOWN } from './way-suite.js';

describe.each(['TCP', 'WebSocket', 'fetch', 'reverseProxy'])('a call over %s', (name) => promises(WAYS[name]!));

describe.runIf(isInstalled('nginx'))('a call through nginx', () => {
  const nginx = new BehindNginx();
  beforeAll(() => nginx.start());
  promises(nginx);

  it.each<[string, string, Parameters<BehindNginx['add']>[0], unknown, string]>([
    ['502', '', ({ socket }) => socket.destroy(), 1, 'unavailable'],
    ['504', '/impatient', () => {}, 1, 'unavailable'],
    ['413', '', () => {}, 'x'.repeat(1 << 20), 'too-large'],
  ])('does not say failed of its own %s', async (_, path, listener, input, code) => {
    const client = clientOf(nginx.url + path + nginx.add(listener)).service(shop);
    expect(await failure(client.pay(input))).toMatchObject({ code, ...UNKNOWN });
  });
});
