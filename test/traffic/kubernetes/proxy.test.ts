import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { connectKubernetes, kubernetesEndpoints } from '../../../src/entries/kubernetes.ts';
import { slice } from './mock-api.ts';

it('`connectKubernetes` allows plain HTTP to a loopback proxy, and sends no token', async () => {
  const tokens = new Set<unknown>();
  await using proxy = createServer(({ url, headers }, answer) => {
    tokens.add(headers.authorization);
    const list = { metadata: { resourceVersion: '1' }, items: [slice('a', ['10.0.0.1'])] };
    if (!url!.includes('watch=')) answer.end(JSON.stringify(list));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  await using client = await connectKubernetes({ url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` });
  const { value } = await kubernetesEndpoints(client, { service: 'stock' }).next();
  expect([value, ...tokens]).toEqual([[{ node: '10.0.0.1:80', weight: 1 }], undefined]);
});

it.each(['api.invalid', 'localhost.invalid', '127.0.0.1.invalid'])(
  '`connectKubernetes` rejects plain HTTP to the non-loopback host %s',
  async (host) => {
    await expect(connectKubernetes({ url: `http://${host}` })).rejects.toThrow(/url.*on loopback/);
  },
);
