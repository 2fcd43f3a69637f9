import { afterAll, beforeAll, describe } from 'vitest';
import { connectConsul } from '../../../src/entries/coordination/consul.ts';
import { FakeConsul } from '../../support/servers/fake-consul.ts';
import { runQuickCases } from './conformance-fixtures.ts';

describe('the Consul store, on a fake server', () => {
  const consul = new FakeConsul();
  let [endpoints, places] = ['', 0];
  beforeAll(async () => void (endpoints = await consul.start()));
  afterAll(() => consul.stop());
  runQuickCases(() => {
    const prefix = `place ${++places}/`;
    return { open: () => connectConsul({ endpoints, prefix, minTtlMs: 100 }) };
  });
});
