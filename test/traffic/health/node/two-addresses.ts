import dns from 'node:dns';
import { onTestFinished } from 'vitest';

/** Returns a host name that resolves to both the IPv6 and IPv4 loopback address until the test ends. */
export function nameWithTwoAddresses(): string {
  const name = 'both.test';
  const { lookup } = dns;
  const addresses = [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ];
  const answer = (asked: string, options: dns.LookupAllOptions, done: (error: null, found: unknown) => void): void => {
    if (asked === name) process.nextTick(done, null, addresses);
    else lookup(asked, options, done as never);
  };
  dns.lookup = answer as unknown as typeof dns.lookup;
  onTestFinished(() => void (dns.lookup = lookup));
  return name;
}
