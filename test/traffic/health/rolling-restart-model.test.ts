import { expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { rollingRestart, type RestartActions } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';

/** Deploys a release that crashes at random times. Calls to a crashed server fail, and a drain may fail its checks. */
async function deploy(seed: number, oldReleaseCrashes: boolean) {
  const [clock, random] = [new VirtualClock(), seededRandom(seed)];
  const nodes = [...'abcdef'].slice(0, 2 + Math.floor(random() * 5));
  const [hasAdmit, drainFailsChecks, settles] = [random() < 0.5, random() < 0.5, random() < 0.5];
  const launch = (version: string, startupMs: number) => {
    const crashes = random() < (version === 'new' ? 0.5 : oldReleaseCrashes ? 0.2 : 0);
    const endsAt = crashes ? clock.now() + 40_000 * random() ** 2 : Infinity;
    return { version, readyAt: clock.now() + startupMs, endsAt, isDrained: false };
  };
  const servers = new Map(nodes.map((node) => [node, launch('old', 0)]));
  const isUp = (node: string) => servers.get(node)!.readyAt <= clock.now() && clock.now() < servers.get(node)!.endsAt;
  const reach = (node: string) => {
    if (!isUp(node)) throw new Error('connection refused');
    return servers.get(node)!;
  };
  const violations: string[] = [];
  const takeOut = (node: string) => {
    if (isUp(node) && !nodes.every(isUp)) violations.push(`${node} at ${clock.now()}`);
    return reach(node);
  };
  const actions: RestartActions = {
    drain: (node) => (takeOut(node).isDrained = true),
    inFlight: (node) => (reach(node).isDrained && random() < 0.7 ? 0 : 1),
    stop: (node) => (takeOut(node).endsAt = clock.now()),
    start: (node) => servers.set(node, launch('new', 2000 * random())),
    startPrevious: (node) => servers.set(node, launch('old', 2000 * random())),
    isHealthy: (node) => !(reach(node).isDrained && drainFailsChecks),
    ...(hasAdmit && { admit: (node: string) => (reach(node).isDrained = false) }),
  };
  const times = { noticeMs: 3000, pollMs: 1000, healthyDeadlineMs: 3000, settleMs: settles ? 4000 : 0 };
  const ended = Promise.allSettled([rollingRestart(nodes, actions, { ...times, clock, onError: () => {} })]);
  await clock.run(600_000);
  const [{ status }] = await ended;
  const isRestored = nodes.every((node) => isUp(node) && servers.get(node)!.version === 'old');
  return { violations, status, isRestored };
}

const SEEDS = Array.from({ length: 150 }, (_, i) => i + 1);

it('`rollingRestart` never drains or stops a running server while another one is down', async () => {
  for (const seed of SEEDS) expect((await deploy(seed, seed % 2 === 0)).violations, `seed ${seed}`).toEqual([]);
});

it('`rollingRestart` restores the old release on every server if the new one crashes', async () => {
  for (const seed of SEEDS) {
    const { status, isRestored } = await deploy(seed, false);
    expect(isRestored, `seed ${seed}`).toBe(status === 'rejected');
  }
});
