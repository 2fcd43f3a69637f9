import { afterAll, beforeAll, describe } from 'vitest';
import { connectConsul } from '../../../src/entries/coordination/consul.js';
import { FakeConsul } from '../../support/servers/fake-consul.js';
import { runQuickCases } from './conformance-fixtures.js';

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
