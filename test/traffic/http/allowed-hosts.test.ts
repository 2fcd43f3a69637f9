import { expect, it } from 'vitest';
import { AllowedHosts } from '../../../src/traffic/http/allowed-hosts.ts';

const loopback = ['LOCALHOST:80', '[::1]:80', 'localhost', 'shop.localhost:4180', '127.0.0.1:4180', '10.0.0.7'];

it.each(loopback)('the Host check allows %s by default', (host) => {
  expect(new AllowedHosts().allow(host)).toBe(true);
});

it.each([
  ...['localhost.a.example', '127.0.0.1.a.example', 'a.example:80', 'alocalhost'],
  ...['', 'a@localhost', 'localhost/', 'localhost:', 'localhost:123456', '[::1', 'local host'],
])('the Host check rejects "%s"', (host) => {
  expect(new AllowedHosts().allow(host)).toBe(false);
});

it('the Host check allows the configured host names on any port', () => {
  const hosts = new AllowedHosts(['Ops.example.com']);
  expect(['ops.example.com', 'OPS.example.com:8443', 'a.ops.example.com'].map((host) => hosts.allow(host))).toEqual([
    true,
    true,
    false,
  ]);
});

it.each(['ops.example.com:80', 'https://ops.example.com', '', 7])(
  'the Host check rejects %j as a configured host name',
  (name) => {
    expect(() => new AllowedHosts([name as string])).toThrow('a host name without a port');
  },
);

it.each(['[:::]', '1.2.3.999', 'localhost:99999'])(
  'the Host check rejects %s, which is not a valid URL host',
  (host) => {
    expect(new AllowedHosts().allow(host)).toBe(false);
  },
);
