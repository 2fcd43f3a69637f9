import { expect, it } from 'vitest';
import { HealthChecks } from 'quorate/health';
import { balancedFetch } from 'quorate/http';
import { VirtualClock } from 'quorate/testing';

const fails = () => Promise.reject(new Error('down'));

it.each([
  ['returns true', { isHealthy: () => true }, true],
  ['returns false from the start', { isHealthy: async () => false }, false],
  ['rejects', { isHealthy: fails }, false],
  ['hangs', { isHealthy: () => new Promise<boolean>(() => {}) }, false],
  ['returns true while check fails', { isHealthy: () => true, check: fails }, false],
  ['returns false while check passes', { isHealthy: () => false, check() {} }, false],
])("HealthChecks determines a server's health when `isHealthy` %s", async (_, options, expected) => {
  const clock = new VirtualClock();
  await using checks = new HealthChecks({ ...options, initiallyHealthy: !expected, clock, onError() {} });
  checks.add('a');
  await clock.run(60_000);
  expect(checks.isHealthy('a')).toBe(expected);
});

it('balancedFetch accepts `isHealthy` instead of a check path', async () => {
  const clock = new VirtualClock();
  await using api = balancedFetch({
    servers: ['a:1', 'b:1', 'c:1'],
    checks: { isHealthy: (node) => node.endsWith('b:1') },
    fetch: async (url) => new Response(new Request(url).url),
    clock,
    onError() {},
  });
  await clock.run(60_000);
  for (let i = 0; i < 6; i++) expect(await (await api.fetch('/')).text()).toBe('http://b:1/');
});
