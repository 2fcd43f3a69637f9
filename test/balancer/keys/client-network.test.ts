import { expect, it } from 'vitest';
import { clientAddress, clientNetwork, trustedProxies } from 'quorate/balancer';

it.each([
  ['192.0.2.7', '192.0.2.7'],
  ['::ffff:192.0.2.7', '192.0.2.7'],
  ['2001:db8:1:2::3', '20010db800010002/64'],
  ['::1', '0000000000000000/64'],
  ['example.com', undefined],
])('`clientNetwork` maps the address %s to %s', (address, network) => {
  expect(clientNetwork(address)).toBe(network);
});

it('`clientNetwork` gives one key for a whole /64 network, even with a spoofed X-Forwarded-For', () => {
  const keyOf = (remoteAddress: string, forwarded: string): string | undefined => {
    const headers = { 'x-forwarded-for': forwarded };
    return clientNetwork(clientAddress({ remoteAddress, headers }, { trusted: trustedProxies(['10.0.0.0/8']) })!);
  };
  const keys = [
    keyOf('2001:db8:1:2::3', '192.0.2.1'),
    keyOf('2001:db8:1:2:ffff::9', '192.0.2.2'),
    keyOf('10.0.0.1', '192.0.2.3, 2001:db8:1:2::5'),
  ];
  expect(new Set(keys).size).toBe(1);
});
