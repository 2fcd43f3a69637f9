import { afterAll, beforeAll, describe, it } from 'vitest';
import { connectConsul } from '../../../../src/entries/coordination/consul.ts';
import { FakeConsul } from '../../../support/servers/fake-consul.ts';
import { allStoreCases } from '../store-cases.ts';

describe('the Consul store, on a fake server', () => {
  const consul = new FakeConsul();
  let endpoints = '';
  beforeAll(async () => void (endpoints = await consul.start()));
  afterAll(() => consul.stop());

  let places = 0;
  const cases = allStoreCases({
    ttlMs: 1500,
    maxExpiryDelayMs: 3000,
    place() {
      const options = { endpoints, prefix: `place ${++places}/`, minTtlMs: 100 };
      return { open: (clock) => connectConsul({ ...options, ...(clock && { clock }) }) };
    },
  });
  for (const { name, run } of cases) it.concurrent(name, run);
});
