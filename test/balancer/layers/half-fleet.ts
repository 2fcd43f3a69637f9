import { seededRandom } from 'quorate/core';
import { RoundRobin, type Balancer } from 'quorate/balancer';
import { HealthGate, OutlierEjection } from 'quorate/balancer/layers';
import { HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';

/** The mechanism that keeps requests away from dead nodes. */
export type Protection = 'none' | 'passive' | 'active' | 'both';

/** Requests that were sent within half a second, and how many of them failed. */
export interface Slice {
  /** The start of the slice, in seconds. */
  readonly at: number;
  readonly sent: number;
  readonly failed: number;
}

/** The start and end of the outage of half the fleet. */
export const DEAD_SECONDS = [10, 60] as const;
const NODES = 100;
const SECONDS = 80;
const REQUESTS_PER_SECOND = 1000;
/** The latency of a healthy node, and the request timeout. A dead node never responds. */
const [LATENCY_MS, TIMEOUT_MS] = [10, 1000];

/** Simulates one client and 100 servers in virtual time. Half of the servers die at once and later recover. */
export async function simulateHalfFleet(protection: Protection, seed: number): Promise<Slice[]> {
  const clock = new VirtualClock();
  const dead = (node: string): boolean => {
    const second = clock.now() / 1000;
    return Number(node) % 2 === 0 && second >= DEAD_SECONDS[0] && second < DEAD_SECONDS[1];
  };
  const { balancer, close } = createProtectedBalancer(protection, seed, clock, dead);
  for (let i = 0; i < NODES; i++) balancer.add(String(i));
  const slices = Array.from({ length: 2 * SECONDS }, (_, i) => ({ at: i / 2, sent: 0, failed: 0 }));
  const send = (): void => {
    const slice = slices[Math.floor(clock.now() / 500)]!;
    const { node, done } = balancer.pick();
    const failed = dead(node);
    slice.sent++;
    if (failed) slice.failed++;
    clock.after(failed ? TIMEOUT_MS : LATENCY_MS, () => done({ failed }));
  };
  for (let i = 0; i < SECONDS * REQUESTS_PER_SECOND; i++) {
    send();
    clock.advance(1000 / REQUESTS_PER_SECOND);
    if (i % 10 === 0) await clock.run(0); // lets the health check promises settle, which is slow
  }
  await close();
  return slices;
}

interface ProtectedBalancer {
  readonly balancer: Balancer;
  readonly close: () => Promise<void>;
}

function createProtectedBalancer(
  protection: Protection,
  seed: number,
  clock: VirtualClock,
  dead: (node: string) => boolean,
): ProtectedBalancer {
  let balancer: Balancer = new RoundRobin();
  const now = (): number => clock.now();
  // Raise `maxEjected` above the default 10%, or most dead nodes would stay in rotation.
  if (protection === 'passive' || protection === 'both')
    balancer = new OutlierEjection(balancer, { now, maxEjected: 0.6 });
  if (protection === 'none' || protection === 'passive') return { balancer, close: () => Promise.resolve() };
  const checks = new HealthChecks({
    clock,
    random: seededRandom(seed),
    timeoutMs: 1000,
    check: (node) => {
      if (dead(node)) return new Promise(() => {});
      return undefined;
    },
  });
  for (let i = 0; i < NODES; i++) checks.add(String(i));
  return { balancer: new HealthGate(balancer, { source: checks }), close: () => checks.close() };
}
