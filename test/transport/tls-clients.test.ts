import { expect, it } from 'vitest';
import { namesNode } from '../../src/transport/stream/handshake.ts';
import { clientId } from '../../src/transport/tcp/tls-options.ts';
import { authority } from './tls-setup.ts';

const UUID = '01234567-89ab-4def-8123-456789abcdef';

it("a certificate is valid for its node and that node's client ids, but for no other id", () => {
  const own = ['a', `a/client-${UUID}`, `web/client-${UUID}`];
  const others = [`b/client-${UUID}`, `client-${UUID}`, 'a/b', 'a/client-1', `w/client-${UUID}eb`];
  expect([...own, ...others].filter((id) => namesNode({ ids: ['a'], hosts: ['web'] }, id))).toEqual(own);
});

it('`clientId` prefixes the id with the first certificate name that is short enough', async () => {
  const long = { type: 'dns', value: 'x'.repeat(85) } as const;
  const usable = await authority.issue('web', { names: [long, { type: 'dns', value: 'web' }] });
  const unusable = await authority.issue('web', { names: [long] });
  expect(clientId(UUID, usable)).toBe(`web/client-${UUID}`);
  expect(clientId(UUID, { ca: usable.ca })).toBe(`client-${UUID}`);
  expect(() => clientId(UUID, unusable)).toThrow('at most 84');
});
