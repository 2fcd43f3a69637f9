/** The scenarios of the guides' stacks and of `balancedFetch`, which the quick and system files run at different scales. */
import { describe, expect, it } from 'vitest';
import { LeastConnections } from 'quorate/balancer';
import { fetchClient, stackClient, withLimits, type StackOptions } from './balancer-clients.ts';
import { expectToShedLoad, expectToSurvive, Fleet, isRemote, sampleOf, type Client, type Scale } from './fleet.ts';
import { FAULTS, type Fault } from './harness.ts';

const FULL_STACK: StackOptions = {
  layers: ['SessionTable', 'ConnectionLimits', 'HealthGate', 'OutlierEjection', 'SlowStart', 'PriorityLevels'],
};
const GUIDE_STACKS: StackOptions[] = [
  { layers: ['HealthGate', 'OutlierEjection'], strategy: 'LeastOutstanding' },
  { layers: ['HealthGate', 'PriorityLevels'], strategy: 'LeastConnections' },
  { layers: ['ConnectionLimits', 'OutlierEjection'], strategy: 'LeastConnections' },
  FULL_STACK,
];

const CLIENTS: { name: string; hasLimits?: boolean; create: (fleet: Fleet) => Client }[] = [
  ...(['retrying', 'hedged'] as const).flatMap((caller) =>
    GUIDE_STACKS.map((stack) => ({
      name: `${caller} over ${stack.layers.join(', ')}`,
      hasLimits: stack.layers.includes('ConnectionLimits'),
      create: (fleet: Fleet) => stackClient(fleet, { ...stack, caller }),
    })),
  ),
  { name: 'balancedFetch', create: fetchClient },
  {
    name: 'balancedFetch with standbys',
    create(fleet) {
      const servers = fleet.nodes.map((node) => ({ node, weight: 1, priority: Number(isRemote(node)) }));
      return { ...fetchClient(fleet, { servers }), prefersLocal: true };
    },
  },
  {
    name: 'balancedFetch with ConnectionLimits',
    hasLimits: true,
    create: (fleet) => fetchClient(fleet, { balancer: withLimits<void>(new LeastConnections(), fleet) }),
  },
];

export function clientsSuite(scales: readonly Scale[], overloadFactors: readonly number[]): void {
  for (const [i, { name, hasLimits, create }] of CLIENTS.entries()) {
    describe.each(sampleOf(scales, i))(`${name}, with $size servers and calls of $latencyMs ms`, (scale) => {
      it.each(sampleOf(FAULTS, i + (i >> 2)))('keeps working during the fault "%s", and recovers', async (fault) => {
        const fleet = new Fleet(scale);
        await expectToSurvive(fleet, create(fleet), fault);
      });

      it.each(hasLimits ? overloadFactors : [])(
        'sheds excess load and maintains throughput at %i times its capacity',
        async (factor) => {
          const fleet = new Fleet(scale);
          await expectToShedLoad(fleet, create(fleet).call, factor);
        },
      );

      it('limits connection attempts while all servers refuse connections, and recovers as soon as the servers do', async () => {
        const fleet = new Fleet(scale);
        const { call } = create(fleet);
        for (const server of fleet.servers) server.fault = 'refuses';
        expect((await fleet.measure(call, scale.size / 3, 50)).attempts, 'connects per call').toBeLessThan(40);
        for (const server of fleet.servers) server.fault = null;
        expect((await fleet.measure(call, scale.size / 3, 30)).outcomes.usefulShare).toBe(1);
      });
    });
  }
}

export interface CanaryCase {
  readonly percent: number;
  /** The number of other servers, which have equal weights. */
  readonly stable: number;
  readonly inFlight: number;
  readonly maxAttempts: number;
  readonly fault: Fault | null;
}

export function canarySuite(cases: readonly CanaryCase[]): void {
  it.each(cases)(
    'a canary gets its $percent % beside $stable servers ($inFlight in flight, $maxAttempts attempts, fault: $fault)',
    async ({ percent, stable, inFlight, maxAttempts, fault }) => {
      const fleet = new Fleet({ latencyMs: 100, size: stable + 1 }, {});
      const canary = fleet.servers[0]!;
      canary.fault = fault;
      const servers = fleet.nodes.map((url, i) => ({ url, weight: i === 0 ? percent * stable : 100 - percent }));
      // An ejection would hide the share that the strategy gives to a failing canary.
      const { call } = fetchClient(fleet, { servers, maxAttempts, ...(fault && { ejection: false }) });
      const calls = Math.max(200, 1000 / percent, 4 * inFlight);
      let started = 0;
      const callers = Array.from({ length: inFlight }, async () => {
        while (started++ < calls) await Promise.allSettled([call()]);
      });
      await Promise.all([...callers, fleet.clock.run(calls * fleet.attemptTimeoutMs)]);
      const ratio = (100 * canary.received) / calls / percent;
      expect(ratio).toBeGreaterThanOrEqual(0.8);
      expect(ratio).toBeLessThanOrEqual(1.2);
    },
  );
}
