import { afterEach, describe, expect, it, vi } from 'vitest';
import type { StreamInfo } from '../../../src/services/stream/engine.ts';
import type { PartitionRun } from '../../../src/services/stream/groups/partition-run.ts';
import type { PositionTable } from '../../../src/services/stream/groups/position-table.ts';
import { reconcile, RestoreWatch } from '../../../src/services/stream/groups/reconcile.ts';
import { DeadLetterReplayGuard } from '../../../src/services/stream/groups/replay-guard.ts';
import type { Log } from '../../../src/services/stream/log.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { nextTurn } from '../../support/next-turn.ts';

const info = { id: 's', partitions: 3 } as StreamInfo;
const guard = DeadLetterReplayGuard.prototype;
const offsetsOf = (...offsets: number[]) => new Map(offsets.entries());

afterEach(() => void vi.restoreAllMocks());

describe('taking over partition 2, whose database position is 5', () => {
  const seek = { id: 'k', offset: 4 };

  /** `steps` lists the finished steps. A step fails if it overlaps another. */
  function setup(position: object, until = Infinity) {
    const steps: string[] = [];
    let started = 0;
    async function step(text: string) {
      expect(started++).toBe(steps.length);
      await nextTurn();
      steps.push(text);
    }
    vi.spyOn(guard, 'add').mockImplementation((_, from) => step(`guard ${from.get(2)}`).then(() => new Set<number>()));
    vi.spyOn(guard, 'load').mockImplementation((partition) => step(`load ${partition ?? 'all'}`));
    vi.spyOn(guard, 'reset').mockImplementation((from) => step(`reset ${from}`));
    const claim = vi.fn(async () => ({ offset: 5, skips: [[1, 3]] }));
    const onClaim = (isBehind: boolean) => step(isBehind ? 'behind' : 'current');
    const committer = { metadata: {}, save: (offset: number) => step(`save ${offset}`) };
    const run = {
      assignment: { partition: 2, isCopy: true, seek: null, requireValid() {}, ...position },
      source: { opened: { info }, log: { link: { newId: () => 'owner' } }, until },
      processor: { parts: { group: 'g', warner: { warn() {} }, dead: {}, onClaim } },
      committer,
    } as unknown as PartitionRun;
    return { steps, claim, committer, done: reconcile({ claim } as unknown as PositionTable, run) };
  }

  it.each<[object, string]>([
    [{ offset: 5 }, 'current, load 2'],
    [{ offset: 6 }, 'behind, guard 5, load 2'],
    [{ offset: 6, isCopy: false }, 'current, load 2'],
    [{ offset: null }, 'current, load 2, reset 5'],
    [{ offset: 4, seek }, 'current, guard 5, load 2, reset 4, save 5'],
    [{ offset: 6, seek }, 'behind, guard 5, load 2, save 5'],
  ])('from the engine position %j runs these steps in sequence: %s', async (position, expected) => {
    const { steps, done } = setup(position);
    await done;
    expect(steps.join(', ')).toBe(expected);
  });

  it('loads the replay guards of all partitions for a dead-letter replay, and resets no guard', async () => {
    const { steps, done } = setup({ offset: null }, 9);
    await done;
    expect(steps).toEqual(['current', 'load all']);
  });

  it('records the applied seek and the skipped ranges for the next commit', async () => {
    const { committer, done } = setup({ offset: 4, seek });
    expect(await done).toMatchObject({ offset: 5, claim: { name: 's/g/2', owner: 'owner' } });
    expect(committer.metadata).toEqual({ seek: 'k', skips: [[1, 3]] });
  });

  it('does not fence off the new owner if the assignment is already lost', async () => {
    const { claim, done } = setup({ requireValid: () => AbortSignal.abort().throwIfAborted() });
    await expect(done).rejects.toThrow();
    expect(claim).not.toHaveBeenCalled();
  });
});

describe('a restore watch', () => {
  /** The engine has the offset 5 in each partition, and the local runs have the given offsets. */
  function setup(...offsets: (number | null)[]) {
    const [clock, controller] = [new VirtualClock(), new AbortController()];
    const { signal } = controller;
    const copies: (true | undefined)[] = [true, true, true];
    const group = { isPaused: false, copies, partitions: copies.map(() => ({ offset: 5 })) };
    const engine = { groups: { get: async () => group }, bounds: async () => [{ start: 0, end: 9 }] };
    const call = (_: unknown, action: (signal: AbortSignal) => unknown) => action(signal);
    const link = { clock, engine, call, attempt: call, closed: new AbortController().signal, newId: () => 'owner' };
    const shared = { ask: (_: string, ...rest: Parameters<typeof call>) => call(...rest) };
    const readStoredInfo = vi.fn(async (): Promise<object | undefined> => undefined);
    const log = {
      link,
      shared,
      readStoredInfo,
      call: (_: unknown, action: (info: StreamInfo) => unknown) => action(info),
      use: (_: unknown, action: (opened: object) => unknown) => action({ info }),
    } as unknown as Log;
    const table = { shared, read: vi.fn(async () => offsetsOf(5, 5, 5)), claim: vi.fn() };
    const runs = offsets.map((offset, partition) => ({ offset, assignment: { partition }, fail: vi.fn() }));
    const parts = { link, group: 'g', rules: { ttlMs: 100 }, dead: { log }, warner: { warn() {} } };
    const watch = new RestoreWatch(table as never, parts as never, new Set(runs) as never);
    return { clock, controller, signal, group, log, readStoredInfo, table, runs, watch };
  }

  it('restarts only the runs that are ahead of the database', async () => {
    const { watch, runs } = setup(4, 5, 6, null, 0, 1);
    expect(await watch.applied(info)).toEqual(offsetsOf(5, 5, 5));
    expect(runs.map(({ fail }) => fail.mock.calls.length)).toEqual([0, 0, 1, 0, 0, 1]);
  });

  it('does not mistake a commit during its read for a restore', async () => {
    const { watch, runs, table } = setup(5);
    table.read.mockImplementation(async () => ((runs[0]!.offset = 6), offsetsOf(5)));
    await watch.applied(info);
    expect(runs[0]!.fail).not.toHaveBeenCalled();
  });

  it.each<[number, (number | null)[], number[]]>([
    [999, [3, 4], [5, 5, 5]],
    [1001, [3, 4], [3, 4, Infinity]],
    [1001, [3, null], [5, 5, 5]],
    [1001, [], [5, 5, 5]],
  ])(
    'if reading the database takes %i ms and the local offsets are %j, reports the applied offsets %o',
    async (readMs, local, expected) => {
      const [{ watch, table, clock }, read] = [setup(...local), Promise.withResolvers<Map<number, number>>()];
      table.read.mockReturnValue(read.promise);
      const applied = watch.applied(info);
      await clock.run(readMs);
      read.resolve(offsetsOf(5, 5, 5));
      expect(await applied).toEqual(offsetsOf(...expected));
    },
  );

  it('polls through failures until its signal aborts', async () => {
    const { watch, table, readStoredInfo, clock, controller, signal } = setup();
    readStoredInfo.mockRejectedValue(new Error('down'));
    table.read.mockRejectedValue(new Error('down'));
    const polling = watch.poll(info, signal);
    await clock.run(350);
    controller.abort();
    await polling;
    expect(table.read).toHaveBeenCalledTimes(3);
  });

  it('advances the replay position to the first remaining dead letter only after a restore', async () => {
    const { watch, table, readStoredInfo, clock, signal } = setup();
    readStoredInfo.mockResolvedValue({ ...info, id: 'dead' });
    void watch.poll(info, signal);
    await clock.run(50);
    expect(table.claim).not.toHaveBeenCalled();
    table.read.mockResolvedValue(offsetsOf(2));
    await clock.run(100);
    expect(table.claim.mock.calls).toMatchObject([
      [{ name: 'dead/g/0' }, { offset: 5, isCopy: false }, expect.anything()],
    ]);
  });

  it('adds replay guards only after a restore, using offset 0 for a partition without a stored position', async () => {
    const [{ watch, table, log, signal }, error] = [setup(), new Error('down')];
    const add = vi.spyOn(guard, 'add').mockRejectedValue(error);
    await watch.beforeReplay(log, info, signal);
    table.read.mockResolvedValue(offsetsOf(5, 2));
    await expect(watch.beforeReplay(log, info, signal)).rejects.toBe(error);
    expect(add.mock.lastCall?.[1]).toEqual(offsetsOf(5, 2, 0));
  });

  it('delays a replay until a seek has reached all partitions that have dead letters', async () => {
    const [{ watch, group, clock, log, signal }, onReady] = [setup(), vi.fn()];
    vi.spyOn(guard, 'add').mockResolvedValue(new Set([0, 1]));
    group.copies.fill(undefined);
    void watch.beforeReplay(log, info, signal).then(onReady);
    for (const partition of [0, 1]) {
      expect(onReady).not.toHaveBeenCalled();
      group.copies[partition] = true;
      await clock.run(2000);
    }
    expect(onReady).toHaveBeenCalled();
  });
});
