import { afterAll, beforeAll, describe, it } from 'vitest';
import { connectConsul } from '../../../../src/entries/coordination/consul.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { MIN_TTL_MS as minTtlMs, startConsul } from '../../../support/servers/consul.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { testFaults } from '../faults.ts';
import { allStoreCases } from '../store-cases.ts';

describe.runIf(isInstalled('consul'))('a store on Consul', () => {
  let server: Awaited<ReturnType<typeof startConsul>>;
  beforeAll(async () => void (server = await startConsul()), 60_000);
  afterAll(() => server.stop());

  const urlOf = (port: number): string => `http://127.0.0.1:${port}`;
  let places = 0;
  const place = () => {
    const options = { endpoints: urlOf(server.port), prefix: `place ${++places}/`, minTtlMs };
    return { open: (clock?: Clock) => connectConsul({ ...options, ...(clock && { clock }) }) };
  };
  runCases(allStoreCases({ place, ttlMs: 2000, maxExpiryDelayMs: 4000 }), it.concurrent);

  testFaults({
    port: () => server.port,
    open: (port, options) => connectConsul({ endpoints: urlOf(port), prefix: 'faults/', minTtlMs, ...options }),
    program: (port) => `
      import { connectConsul } from './src/entries/coordination/consul.ts';
      const store = await connectConsul({ endpoints: '${urlOf(port)}' });`,
  });
});
