import { expect, it, onTestFinished, vi } from 'vitest';
import { LatencyQuantile, PeakEwma, RoundRobin, type Balancer } from 'quorate/balancer';
import { ConnectionLimits, hedged, OutlierEjection, retrying, type Attempt } from 'quorate/balancer/layers';
import { seededRandom } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { watchAttempt } from '../../../src/balancer/layers/hang-watch.ts';

/** Sends hedged requests at an even pace. Returns each server's first attempts, and how many requests never ended. */
async function sendHedged(
  balancer: Balancer,
  clock: VirtualClock,
  { count, everyMs, latencyOf }: { count: number; everyMs: number; latencyOf: (node: string) => number },
) {
  const firstAttempts: Record<string, number> = {};
  let open = count;
  const send = (node: string, { attempt, signal }: Attempt) =>
    new Promise<void>((resolve, reject) => {
      if (attempt === 1) firstAttempts[node] = (firstAttempts[node] ?? 0) + 1;
      if (latencyOf(node) < Infinity) clock.after(latencyOf(node), resolve);
      signal.addEventListener('abort', () => reject(signal.reason));
    });
  for (let i = 0; i < count; i++) {
    void hedged(balancer, send, { idempotent: true, delayMs: 15, clock }).then(() => open--);
    await clock.run(everyMs);
  }
  await clock.run(2000);
  return { firstAttempts, open };
}

function ejectionOf(clock: VirtualClock, nodes: string) {
  const ejected: string[] = [];
  const balancer = new OutlierEjection(new RoundRobin(), {
    now: () => clock.now(),
    onEjection: (node) => ejected.push(node),
  });
  for (const node of nodes) balancer.add(node);
  return { balancer, ejected };
}

it.each([PeakEwma, LatencyQuantile])(
  '%o avoids a server whose attempts always lose to their hedges',
  async (Strategy) => {
    const clock = new VirtualClock();
    const random = seededRandom(1);
    const balancer = new Strategy(['a', 'b', 'slow'], { random, now: () => clock.now() });
    const latencyOf = (node: string) => (node === 'slow' && clock.now() > 10_000 ? 1000 : 8 + 4 * random());
    const { firstAttempts } = await sendHedged(balancer, clock, { count: 2000, everyMs: 100, latencyOf });
    expect(firstAttempts['slow']).toBeLessThan(300);
  },
);

it('`hedged` gets a server ejected that hangs', async () => {
  const clock = new VirtualClock();
  const { balancer, ejected } = ejectionOf(clock, 'abc');
  const latencyOf = (node: string) => (node === 'c' ? Infinity : 10);
  const { open } = await sendHedged(balancer, clock, { count: 3000, everyMs: 2, latencyOf });
  expect(ejected).toEqual(['c']);
  expect(open).toBeLessThan(100);
});

it.each([200, 5])(
  '`hedged` gets no server ejected that is only slower, with a request every %i ms',
  async (everyMs) => {
    const clock = new VirtualClock();
    const { balancer, ejected } = ejectionOf(clock, 'ab');
    await sendHedged(balancer, clock, { count: 1000, everyMs, latencyOf: (node) => (node === 'b' ? 200 : 10) });
    expect(ejected).toEqual([]);
  },
);

it.each([
  { openMs: 1000, loserMs: 100, hasAnswered: false, hangs: true },
  { openMs: 999, loserMs: 10, hasAnswered: false, hangs: false },
  { openMs: 1000, loserMs: 101, hasAnswered: false, hangs: false },
  { openMs: 1000, loserMs: 100, hasAnswered: true, hangs: false },
])(
  'a server hangs: $hangs, if three attempts are open for $openMs ms, one loses after $loserMs ms, and one succeeded: $hasAnswered',
  ({ openMs, loserMs, hasAnswered, hangs }) => {
    const [balancer, clock] = [{}, new VirtualClock()];
    for (let i = 0; i < 3; i++) watchAttempt(balancer, 'a', clock);
    if (hasAnswered) watchAttempt(balancer, 'a', clock)(true);
    clock.advance(openMs - loserMs);
    const endLoser = watchAttempt(balancer, 'a', clock);
    clock.advance(loserMs);
    expect(endLoser(false)).toBe(hangs);
  },
);

it.each([
  ['retrying', false],
  ['retrying', true],
  ['hedged', false],
  ['hedged', true],
])('an error in `%s` counts towards an ejection as `isFailure` says: %s', async (name, isFailure) => {
  const clock = new VirtualClock();
  const { balancer, ejected } = ejectionOf(clock, 'ab');
  const send = () => Promise.reject(new Error('not found'));
  const options = { idempotent: true, maxAttempts: 1, isFailure: () => isFailure, clock } as const;
  for (let i = 0; i < 10; i++) {
    const call =
      name === 'hedged' ? hedged(balancer, send, { ...options, delayMs: 1 }) : retrying(balancer, send, options);
    await expect(call).rejects.toThrow('not found');
  }
  expect(ejected).toHaveLength(isFailure ? 1 : 0);
});

it.each([
  [404, 0],
  [503, 1],
])('a thrown status %i in `retrying` ejects %i servers', async (status, count) => {
  const clock = new VirtualClock();
  const { balancer, ejected } = ejectionOf(clock, 'ab');
  const send = () => Promise.reject(Object.assign(new Error('refused'), { status }));
  for (let i = 0; i < 10; i++) await retrying(balancer, send, { maxAttempts: 1, clock }).catch(() => {});
  expect(ejected).toHaveLength(count);
});

it('an `isFailure` that throws counts the error, and releases the server', async () => {
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warnings.mockRestore());
  const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1 });
  balancer.add('a');
  const isFailure = (error: unknown) => (error as { response: Response }).response.status >= 500;
  await expect(retrying(balancer, () => Promise.reject(new Error('reset')), { isFailure })).rejects.toThrow('reset');
  expect([balancer.inFlight('a'), warnings.mock.calls.length]).toEqual([0, 1]);
});
