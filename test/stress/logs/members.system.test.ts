/** Members that are slow, new or restarted, and loads of small commands. Most checks are the comparison of costs. */
import { describe, expect, vi } from 'vitest';
import type { LogCluster } from './cluster.ts';
import { LIGHT_LOAD, LOSSLESS, WAN } from './scenarios.ts';
import { CORES, NODES, type Subject } from './subjects.ts';

const MIB = 1 << 20;
const REORDERING = { roundTripMs: 20, jitterMs: 6, readMs: 1 };

/** Delays each command of a member's state machine by `ms`. The returned function ends that. */
function slowDown({ clock, members }: LogCluster, id: string, ms: number): () => void {
  const { machine } = members.get(id)!;
  const apply = machine.apply.bind(machine);
  let resume = (): void => {};
  const spy = vi.spyOn(machine, 'apply').mockImplementation(async (commands) => {
    await new Promise<void>((resolve) => {
      resume = resolve;
      if (ms < Infinity) clock.after(ms * commands.length, resolve);
    });
    return apply(commands);
  });
  return () => {
    spy.mockRestore();
    resume();
  };
}

function loadCases({ it, open }: Subject): void {
  it.each([MIB, 2 * MIB])('commits a burst of 8 MB through a send queue of %i bytes', async (maxQueuedBytes) => {
    const cluster = await open({ mbitPerSecond: 200, isOrdered: true, maxQueuedBytes, maxMessageBytes: MIB / 2 });
    const { errors, slowestMs } = await cluster.run({ bytes: 100_000, count: 80, everyMs: 1000 }, 1000);
    expect(errors).toEqual([]);
    expect(slowestMs).toBeLessThan(3000);
    expect(cluster.network.dropped).toBeGreaterThan(0);
    await cluster.converged(3000);
  });

  it.each(Object.entries(LOSSLESS))('commits 5,000 tiny commands a second on %s', async (_, network) => {
    const cluster = await open(network);
    expect((await cluster.run({ bytes: 20, count: 25, everyMs: 5 }, 1500)).errors).toEqual([]);
    await cluster.converged(1000);
  });

  it.each([0.1, 0.3].flatMap((loss) => [1, 2, 3].map((seed) => [loss, seed])))(
    'commits small commands promptly at a loss rate of %d (seed %i)',
    async (loss, seed) => {
      const cluster = await open({ seed, roundTripMs: 20 });
      cluster.network.conditions = { roundTripMs: 20, loss };
      const { errors, slowestMs } = await cluster.run({ bytes: 20, everyMs: 100 }, 30_000);
      expect(errors).toEqual([]);
      expect(slowestMs).toBeLessThan(3000);
      await cluster.converged(5000);
    },
  );

  it('writes nothing and sends only heartbeats while it is idle', async () => {
    const cluster = await open({});
    await cluster.run(LIGHT_LOAD, 1000);
    await cluster.clock.run(1000);
    const before = { ...cluster.costs };
    await cluster.clock.run(60_000);
    expect(cluster.costs.writes).toBe(before.writes);
    expect(cluster.costs.packets - before.packets).toBeLessThan(3000);
  });
}

function memberCases({ it, open }: Subject): void {
  it.each([
    ['slow', 50],
    ['hung', Infinity],
  ])('a follower with a %s state machine stays near `logMemoryBytes`, and catches up', async (_, ms) => {
    const cluster = await open({ ...REORDERING, options: { logMemoryBytes: 2 * MIB } });
    const resume = slowDown(cluster, cluster.byRole[1], ms);
    expect((await cluster.run({ bytes: 50_000, everyMs: 5 }, 3000)).errors).toEqual([]);
    expect(cluster.costs.peakBytes).toBeLessThan(4 * MIB);
    resume();
    await cluster.converged(3000);
  });

  it('a member catches up from a former follower, which got its entries out of order', async () => {
    const cluster = await open(REORDERING);
    const [leader, late] = cluster.byRole;
    await cluster.crash(late);
    await cluster.run({ bytes: 200, everyMs: 2 }, 10_000);
    await cluster.clock.run(500);
    await cluster.crash(leader);
    await cluster.start(late);
    await cluster.until(() => cluster.leader !== undefined);
    await cluster.converged(3000);
  });

  it('a learner joins and gets the log, while commands commit', async () => {
    const cluster = await open({ ...WAN, jitterMs: 20, readMs: 1 });
    await cluster.run({ bytes: 2000, count: 5, everyMs: 10 }, 5000);
    const stop = cluster.offer(LIGHT_LOAD);
    await cluster.addLearner('z');
    await cluster.clock.run(3000);
    expect((await stop()).errors).toEqual([]);
    await cluster.converged(2000);
  });

  it('all members restart at once, and apply their logs again', async () => {
    const cluster = await open({ ...REORDERING, options: { logMemoryBytes: 100_000 } });
    await cluster.run({ bytes: 200, everyMs: 2 }, 6000);
    await cluster.converged();
    const { digest } = cluster.members.get('a')!.machine;
    for (const id of cluster.ids) await cluster.crash(id);
    for (const id of cluster.ids) await cluster.start(id);
    await cluster.until(() => [...cluster.members.values()].every(({ machine }) => machine.digest === digest));
    await cluster.until(() => cluster.leader !== undefined);
    expect((await cluster.run(LIGHT_LOAD, 1000)).errors).toEqual([]);
  });
}

function backlogCase({ it, open }: Subject): void {
  it('a new leader takes over a backlog of megabytes', async () => {
    const cluster = await open({ ...WAN, isOrdered: true });
    const [leader, late] = cluster.byRole;
    await cluster.crash(late);
    const stop = cluster.offer({ bytes: 50_000, count: 200, everyMs: 60_000 });
    await cluster.clock.run(2500);
    await cluster.crash(leader);
    await cluster.start(late);
    await stop();
    await cluster.until(() => cluster.leader !== undefined);
    expect((await cluster.run(LIGHT_LOAD, 1000)).errors).toEqual([]);
    await cluster.start(leader);
    await cluster.converged(10_000);
  });
}

describe.each([...NODES, ...CORES])('%s', (_, subject) => {
  loadCases(subject);
  memberCases(subject);
  // A primary stops waiting for a backup that lags this far, and that backup may then not take over.
  if (!subject.protocols.includes('primary-backup')) backlogCase(subject);
});
