import { expect, it } from 'vitest';
import { resolveOptions } from '../../../src/replication/membership/options.ts';

const self = { name: 'a', seed: 1, gpid: { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: 1 } };

it('the default `probeTimeoutMs` falls to half of a short `probeIntervalMs`', () => {
  expect(resolveOptions({ ...self, probeIntervalMs: 100 })).toMatchObject({ probeIntervalMs: 100, probeTimeoutMs: 50 });
});

it('the default `probeIntervalMs` rises to twice a long `probeTimeoutMs`', () => {
  expect(resolveOptions({ ...self, probeTimeoutMs: 3000 })).toMatchObject({
    probeIntervalMs: 6000,
    probeTimeoutMs: 3000,
  });
});
