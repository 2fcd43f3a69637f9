/** Members that catch up from a snapshot while the leader takes newer ones, and members that cannot catch up. */
import { JournalError } from 'quorate/storage/file';
import { MemoryJournal } from 'quorate/storage/memory';
import type { CustomTransport } from 'quorate/transport/custom';
import { describe, expect, vi } from 'vitest';
import { snapshotAtOnce } from '../../../src/host/log/node-internals.ts';
import { StressNetwork } from '../network.ts';
import type { LogCluster, Setup } from './cluster.ts';
import { NODES, type Subject } from './subjects.ts';

const TRICKLE = { bytes: 10, everyMs: 200 };

/** Opens a cluster with a follower that has just returned, and needs the leader's snapshot. */
async function openWithLateMember(open: Subject['open'], setup: Setup, restoreMs = 0) {
  const reports: string[] = [];
  const onError = ({ message }: Error) => void reports.push(message);
  const options = { trailingEntries: 0, onError, ...setup.options };
  const cluster = await open({ ...setup, options });
  cluster.network.cuts.add(cluster.byRole.slice(0, 2).join('>')); // until the member's restore is replaced
  const late = await cluster.leaveBehind();
  cluster.network.cuts.clear();
  const { node, machine } = cluster.members.get(late)!;
  const stateMachine = machine as unknown as { restore(chunks: unknown): Promise<void> };
  const restore = stateMachine.restore.bind(stateMachine);
  const restores = vi.spyOn(stateMachine, 'restore').mockImplementation(async (chunks) => {
    await new Promise<void>((resolve) => restoreMs < Infinity && cluster.clock.after(restoreMs, resolve));
    await restore(chunks);
  });
  const leader = cluster.leader!;
  const isCaughtUp = () => leader.status().appliedIndex - node.status().appliedIndex < 3;
  const problems = () => leader.status().problems.filter(({ member }) => member === late);
  return { cluster, leader, problems, late, restores, reports, isCaughtUp };
}

/** Calls `snapshot` on the leader at an interval. Returns how long each call took; `Infinity` while it is pending. */
function snapshotEvery({ clock, leader }: LogCluster, everyMs: number): number[] {
  const waits: number[] = [];
  const tick = (): void => {
    const [call, start] = [waits.push(Infinity) - 1, clock.now()];
    leader!.snapshot().then(
      () => (waits[call] = clock.now() - start),
      () => {},
    );
    clock.after(everyMs, tick);
  };
  clock.after(everyMs, tick);
  return waits;
}

/** Makes each checkpoint fail beyond `disk.freeBytes`, as a file journal does on a full disk. */
function limitDisks(freeBytes: number, only?: MemoryJournal) {
  const disk = { freeBytes };
  const checkpoint = Reflect.get(MemoryJournal.prototype, 'checkpoint');
  async function* limited(chunks: AsyncIterable<Uint8Array>) {
    let bytes = 0;
    for await (const chunk of chunks) {
      if ((bytes += chunk.length) > disk.freeBytes) throw new JournalError('journal-full', 'no space', { path: 'd' });
      yield chunk;
    }
  }
  const spy = vi.spyOn(MemoryJournal.prototype, 'checkpoint');
  spy.mockImplementation(function (this: MemoryJournal, group, chunks, options) {
    return checkpoint.call(this, group, (only ?? this) === this ? limited(chunks) : chunks, options);
  });
  return disk;
}

describe.each(NODES)('%s', (_, { it, open }) => {
  /** A transfer takes about 8 s. */
  const slowTransfer = { snapshotMb: 5, mbitPerSecond: 5 };

  describe('with manual snapshots on a timer', () => {
    it.each([0, 5])('a member restores once, and no snapshot waits (trailingEntries: %i)', async (trailingEntries) => {
      const setup = { options: { trailingEntries } };
      const { cluster, restores, reports, isCaughtUp } = await openWithLateMember(open, setup, 20_000);
      cluster.offer(TRICKLE);
      const waits = snapshotEvery(cluster, 3000);
      await cluster.until(isCaughtUp, 23_000);
      await cluster.clock.run(500);
      expect([restores.mock.calls.length, reports]).toEqual([1, []]);
      expect(Math.max(...waits)).toBeLessThan(100);
    });

    it.each([300, 3000])('a transfer ends although it takes longer than the interval of %i ms', async (everyMs) => {
      const { cluster, problems, restores, isCaughtUp } = await openWithLateMember(open, slowTransfer);
      cluster.offer(TRICKLE);
      const waits = snapshotEvery(cluster, everyMs);
      await cluster.until(isCaughtUp, 25_000);
      const calls = waits.length;
      await cluster.clock.run(500);
      expect([restores.mock.calls.length, problems()]).toEqual([1, []]);
      expect(Math.max(...waits.slice(0, 2))).toBeLessThan(100);
      expect(Math.max(...waits.slice(0, calls))).toBeLessThan(15_000);
    });

    it("the library's own snapshots, as at a shutdown, wait for no member", async () => {
      const { cluster, leader } = await openWithLateMember(open, slowTransfer);
      cluster.offer(TRICKLE);
      const waits = snapshotEvery(cluster, 1000);
      await cluster.until(() => waits.at(-2) === Infinity);
      const start = cluster.clock.now();
      await cluster.settle(snapshotAtOnce(leader));
      expect(cluster.clock.now() - start).toBeLessThan(200);
    });

    it('a transfer ends although many chunks are in flight when each snapshot is replaced', async () => {
      const setup = { snapshotMb: 30, mbitPerSecond: 20, roundTripMs: 40 };
      const { cluster, reports, isCaughtUp } = await openWithLateMember(open, setup);
      cluster.offer(TRICKLE);
      snapshotEvery(cluster, 10_000);
      await cluster.until(isCaughtUp, 40_000);
      expect(reports.filter((report) => report.includes('does not advance'))).toEqual([]);
    });

    it('a member whose disk is full near the end of each snapshot stays in `problems`', async () => {
      const { cluster, late, problems } = await openWithLateMember(open, { snapshotMb: 3, mbitPerSecond: 100 });
      const { journal } = cluster.members.get(late)!;
      limitDisks(2.9e6, journal);
      cluster.offer(TRICKLE);
      snapshotEvery(cluster, 20_000);
      await cluster.clock.run(60_000);
      let listed = 0;
      for (let second = 0; second < 100; second++, await cluster.clock.run(1000)) listed += problems().length;
      expect(listed).toBeGreaterThan(90);
    });

    it('a member catches up although each restore takes longer than the trailing entries last', async () => {
      const options = { snapshotEveryEntries: 1000, maxTrailingEntries: 20 };
      const { cluster, restores, isCaughtUp } = await openWithLateMember(open, { options }, 10_000);
      cluster.offer(TRICKLE);
      snapshotEvery(cluster, 2000);
      await cluster.until(isCaughtUp, 40_000);
      expect(restores.mock.calls.length).toBe(3);
    });

    it.each([
      ['entries', { snapshotEveryEntries: 10, maxTrailingEntries: 10 }],
      ['bytes', { snapshotEveryBytes: 10_000 }],
    ])('the log stays within its limit of %s for a member that never catches up', async (_, options) => {
      const { cluster, leader, problems } = await openWithLateMember(open, { ...slowTransfer, options });
      cluster.offer({ bytes: 1000, everyMs: 200 });
      snapshotEvery(cluster, 1500);
      const lengths = [];
      for (let step = 0; step < 100; step++) {
        await cluster.clock.run(200);
        lengths.push(leader.status().appliedIndex - leader.status().snapshotIndex);
      }
      expect(Math.max(...lengths)).toBeGreaterThan(15);
      expect(Math.max(...lengths)).toBeLessThanOrEqual(20);
      expect(problems()).toMatchObject([{ message: expect.stringContaining('cannot catch up') }]);
    });

    it.each(['crashes', 'stops advancing', 'loses its leader'])('a waiting call ends if the member %s', async (end) => {
      const { cluster, leader, late } = await openWithLateMember(open, slowTransfer);
      cluster.offer(TRICKLE);
      snapshotEvery(cluster, 2000);
      await cluster.clock.run(7000);
      let outcome = 'pending';
      leader.snapshot().then(
        () => (outcome = 'taken'),
        ({ code }: { code: string }) => (outcome = code),
      );
      await cluster.clock.run(500);
      expect(outcome).toBe('pending');
      await cluster.crash(end === 'loses its leader' ? leader.status().id : late);
      if (end === 'stops advancing') {
        vi.spyOn(MemoryJournal.prototype, 'checkpoint').mockReturnValueOnce(new Promise(() => {}));
        await cluster.start(late);
      }
      await cluster.until(() => outcome !== 'pending', end === 'stops advancing' ? 35_000 : 6000);
      expect(outcome).toBe(end === 'loses its leader' ? 'closed' : 'taken');
    });

    it('a call waits at most ten minutes for a restore that hangs', async () => {
      const setup = { ...slowTransfer, options: { maxTrailingEntries: 0, heartbeatIntervalMs: 300 } };
      const { cluster, restores } = await openWithLateMember(open, setup, Infinity);
      const stop = cluster.offer(TRICKLE);
      const waits = snapshotEvery(cluster, 3000);
      await cluster.until(() => restores.mock.calls.length > 0);
      await stop();
      await cluster.clock.run(500_000);
      expect(waits).toContain(Infinity);
      await cluster.clock.run(250_000);
      expect(waits.slice(0, -1)).not.toContain(Infinity);
    });
  });

  it.each([
    ['transfer', { snapshotMb: 20, mbitPerSecond: 20 }, 0],
    ['restore', { mbitPerSecond: 20 }, 8500],
  ])('a member restores once if the log grows by 1.7 times `snapshotEveryBytes` in the %s', async (_, setup, ms) => {
    const options = { snapshotEveryBytes: 2e6 };
    const { cluster, leader, restores, isCaughtUp } = await openWithLateMember(open, { ...setup, options }, ms);
    const { snapshotIndex } = leader.status();
    cluster.offer({ bytes: 20_000, everyMs: 50 });
    await cluster.clock.run(14_000);
    expect([restores.mock.calls.length, isCaughtUp()]).toEqual([1, true]);
    expect(leader.status().snapshotIndex).toBeGreaterThan(snapshotIndex);
  });

  it.each([
    ['halfway', 1.5e6],
    ['in its last chunk', 3e6],
  ])('a transfer that always fails %s backs off, shows in `problems`, and ends once it fits', async (_, freeBytes) => {
    const { cluster, late, reports, problems } = await openWithLateMember(open, {
      snapshotMb: 3,
      mbitPerSecond: 100,
    });
    const disk = limitDisks(freeBytes);
    await cluster.clock.run(15_000);
    for (let second = 15; second < 120; second++) {
      expect(problems()).toMatchObject([{ member: late, remedy: expect.stringContaining('starting over') }]);
      await cluster.clock.run(1000);
    }
    expect(cluster.network.bytesTo.get(late)).toBeLessThan(50e6);
    expect(reports.filter((report) => report.includes('does not advance'))).toHaveLength(1);
    disk.freeBytes = Infinity;
    await cluster.clock.run(45_000); // a fixed time, since the rest of the current backoff is a matter of chance
    await cluster.converged(0);
    expect(problems()).toEqual([]);
  });

  it('a single-chunk snapshot that never fits backs off, and stays in `problems`', async () => {
    const { cluster, late, reports, problems } = await openWithLateMember(open, { roundTripMs: 100 });
    limitDisks(0);
    await cluster.clock.run(35_000);
    for (let second = 35; second < 120; second++) {
      expect(problems()).toMatchObject([{ member: late }]);
      await cluster.clock.run(1000);
    }
    expect(reports.length).toBeLessThan(15);
    expect(reports.join()).not.toContain('maxMessageBytes');
  });

  it('a transfer that starts over once is no problem', async () => {
    const { cluster, late, reports } = await openWithLateMember(open, { snapshotMb: 10, mbitPerSecond: 5 });
    await cluster.clock.run(14_000);
    await cluster.crash(late);
    await cluster.start(late);
    await cluster.converged(30_000);
    expect(reports).toEqual([]);
  });

  it.each([1, 2, 3])('the loss of three in ten packets causes no report of a stuck member (seed %i)', async (seed) => {
    const onError = vi.fn();
    await using cluster = await open({ seed, options: { onError } });
    cluster.network.conditions = { loss: 0.3 };
    await cluster.run({ bytes: 20, everyMs: 100 }, 40_000);
    expect(onError.mock.calls).toEqual([]);
  });

  it('a follower that works off its backlog after a pause is not reported as stuck', async () => {
    const [onError, connect] = [vi.fn(), vi.spyOn(StressNetwork.prototype, 'connect')];
    await using cluster = await open({ options: { onError } });
    const [leader, follower] = cluster.byRole;
    const transport = connect.mock.results[cluster.ids.indexOf(follower)]!.value as CustomTransport;
    const stop = cluster.offer({ bytes: 20, everyMs: 100 });
    await cluster.clock.run(1000);

    const receive = transport.receive.bind(transport);
    const backlog: Parameters<typeof receive>[0][] = [];
    const paused = vi.spyOn(transport, 'receive').mockImplementation((packet) => void backlog.push(packet));
    cluster.network.cuts.add(`${follower}>${leader}`);
    await cluster.clock.run(12_000);
    cluster.network.cuts.clear();
    // The oldest requests have timed out. So the follower answers old heartbeats long before it gets what it lacks.
    backlog.splice(0, 10);
    const packetMs = 8000 / backlog.length;
    for (; backlog.length > 0; await cluster.clock.run(packetMs)) receive(backlog.shift()!);
    paused.mockRestore();
    await stop();
    await cluster.converged(20_000);
    expect(onError.mock.calls).toEqual([]);
  });
});
