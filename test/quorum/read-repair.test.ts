import { describe, expect, it } from 'vitest';
import { TimeoutError, type NodeId } from '../../src/entries/core.ts';
import {
  DisjointQuorumsError,
  majority,
  readRepair,
  readWrite,
  readWriteCounts,
  type QuorumNotReachedError,
  type QuorumSystem,
  type ReadRepairOptions,
  type ReadWriteSystem,
} from '../../src/entries/quorum.ts';
import { three } from './read-repair-fixtures.ts';
import { ambiguousError, CountingClock, definiteError, watch, type PromiseOutcome } from './scripted.ts';

/** A replica's behaviour: its version, its read and write delays, and whether writes fail or hang. */
type ReplicaScript = readonly [version: number, readMs: number, writeMs: number, writes?: 'fails' | 'never'];

interface Run extends PromiseOutcome<{ readonly value: number; readonly repaired: readonly NodeId[] }> {
  readonly clock: CountingClock;
  readonly written: readonly (readonly [NodeId, number, number])[];
  readonly aborted: readonly NodeId[];
}

async function run(
  replicas: Readonly<Record<NodeId, ReplicaScript>>,
  systems: ReadWriteSystem | QuorumSystem,
  options: Partial<ReadRepairOptions<number>> = {},
  ms = 10_000,
): Promise<Run> {
  const clock = new CountingClock();
  const written: [NodeId, number, number][] = [];
  const aborted: NodeId[] = [];
  const after = <Value>(member: NodeId, delay: number, signal: AbortSignal, value: Value): Promise<Value> =>
    new Promise((resolve, reject) => {
      let answered = false;
      const cancel = clock.after(delay, () => ((answered = true), resolve(value)));
      signal.addEventListener('abort', () => {
        if (answered) return;
        cancel();
        aborted.push(member);
        reject(signal.reason);
      });
    });
  const read = (member: NodeId, signal: AbortSignal): Promise<number> =>
    after(member, replicas[member]![1], signal, replicas[member]![0]);
  const write = async (member: NodeId, version: number, signal: AbortSignal): Promise<void> => {
    written.push([member, version, clock.now()]);
    const [, , delay, ends] = replicas[member]!;
    await after(member, ends === 'never' ? 1e9 : delay, signal, null);
    if (ends === 'fails') throw definiteError;
  };
  const watched = watch(
    readRepair({
      clock,
      ...('read' in systems ? { systems } : { system: systems }),
      read,
      write,
      compare: (a, b) => a - b,
      ...options,
    }),
    clock,
  );
  await clock.run(ms);
  return Object.assign(watched, { clock, written, aborted });
}

describe('readRepair', () => {
  it('writes nothing when a write quorum already has the newest version', async () => {
    const { value, at, written, clock } = await run({ a: [7, 1, 1], b: [7, 5, 1], c: [3, 9, 1] }, three);
    expect([value, at, written, clock.armed]).toEqual([{ value: 7, repaired: [] }, 5, [], 0]);
  });

  it('aborts the reads that it does not need', async () => {
    expect((await run({ a: [7, 1, 1], b: [7, 5, 1], c: [7, 9, 1] }, three)).aborted).toEqual(['c']);
  });

  it('writes the newest version to stale replicas before returning', async () => {
    const { value, at, written, clock } = await run({ a: [3, 1, 4], b: [7, 5, 1], c: [3, 9, 1] }, three);
    expect([value, at, written]).toEqual([{ value: 7, repaired: ['a'] }, 9, [['a', 7, 5]]]);
    expect(clock.armed).toBe(0);
  });

  it('writes back even when all responses agree, if they do not form a write quorum', async () => {
    const systems = readWriteCounts(['a', 'b', 'c'], { read: 1, write: 3 });
    const { written } = await run({ a: [2, 1, 1], b: [1, 50, 1], c: [1, 50, 1] }, systems);
    expect(written.map(([member, version]) => `${member} ${version}`)).toEqual(['b 2', 'c 2']);
  });

  it('writes back to additional replicas when needed to reach a write quorum', async () => {
    const systems = readWriteCounts(['a', 'b', 'c', 'd'], { read: 2, write: 3 });
    const few = await run({ a: [3, 1, 4], b: [7, 5, 1], c: [3, 9, 6], d: [3, 9, 1] }, systems);
    expect([few.value!.repaired, few.written]).toEqual([
      ['a', 'c'],
      [
        ['a', 7, 5],
        ['c', 7, 5],
      ],
    ]);
    const fails = await run({ a: [3, 1, 4, 'fails'], b: [7, 5, 1], c: [3, 9, 1] }, three);
    expect([fails.value, fails.at, fails.written[1]]).toEqual([{ value: 7, repaired: ['c'] }, 10, ['c', 7, 9]]);
    const options = { hedgeAfterMs: 50 };
    const slow = await run({ a: [3, 1, 4, 'never'], b: [7, 5, 1], c: [3, 9, 1] }, three, options);
    expect([slow.value, slow.at, slow.written[1]]).toEqual([{ value: 7, repaired: ['c'] }, 56, ['c', 7, 55]]);
    expect(slow.clock.armed).toBe(0);
  });

  it('lets the remaining writes continue after it returns', async () => {
    const systems = readWriteCounts(['a', 'b', 'c', 'd', 'e'], { read: 4, write: 2 });
    const replicas = { a: [7, 1, 1], b: [3, 1, 4], c: [3, 1, 9], d: [3, 1, 5], e: [3, 20, 1] } as const;
    const { value, at, written, aborted, clock } = await run(replicas, systems);
    expect([value, at, aborted, clock.armed]).toEqual([{ value: 7, repaired: ['b'] }, 5, ['e'], 0]);
    expect(written.map(([member]) => member)).toEqual(['b', 'c', 'd']);
  });

  it('does not count read-only members toward the write quorum', async () => {
    const read = majority(['a', 'b', 'x']);
    const systems = readWrite({ read, write: majority(['a', 'b', 'x']) });
    const narrow = { read, write: readWrite({ read: majority(['a', 'b']) }).write };
    const all = { a: [1, 1, 1], b: [1, 9, 1], x: [5, 1, 1] } as const;
    expect((await run(all, systems)).value!.repaired).toEqual(['a']);
    const { value, written } = await run(all, narrow);
    expect([value, written.map(([member]) => member)]).toEqual([{ value: 5, repaired: ['a'] }, ['a']]);
  });

  it('applies one timeout to the read and the write-back together', async () => {
    const options = { timeoutMs: 100 };
    const { error, at, clock } = await run({ a: [3, 60, 99], b: [7, 60, 1], c: [3, 99, 1, 'never'] }, three, options);
    expect([at, clock.armed]).toEqual([100, 0]);
    expect((error as QuorumNotReachedError).cause).toBeInstanceOf(TimeoutError);
    expect([...(error as QuorumNotReachedError).yes.keys()]).toEqual(['b']);
  });

  it('propagates read failures and the abort reason', async () => {
    const read = (): never => {
      throw ambiguousError;
    };
    const { error } = await run({ a: [0, 0, 0], b: [0, 0, 0], c: [0, 0, 0] }, three, { read });
    expect(error).toMatchObject({ code: 'quorum-not-reached', outcome: 'unknown' });
    const controller = new AbortController();
    const { signal } = controller;
    const stopped = await run({ a: [3, 1, 40], b: [7, 5, 1], c: [3, 90, 1] }, three, { signal }, 20);
    controller.abort('enough');
    await stopped.clock.run(0);
    expect([stopped.error, stopped.clock.armed, stopped.aborted]).toEqual(['enough', 0, ['c', 'a']]);
  });

  it('reads from the `first` members, and from another member after `hedgeAfterMs`', async () => {
    const options = { first: ['a'], hedgeAfterMs: 30 };
    const { at, value } = await run({ a: [7, 5, 1], b: [7, 99, 1], c: [7, 5, 1] }, three, options);
    expect([at, value]).toEqual([35, { value: 7, repaired: [] }]);
  });
});

it('readRepair rejects when `compare` returns NaN', async () => {
  const systems = readWriteCounts(['a', 'b'], { read: 2, write: 1 });
  const read = (member: NodeId): Promise<{ version: string }> => Promise.resolve({ version: `of ${member}` });
  const compare = (a: { version: string }, b: { version: string }): number => Number(a.version) - Number(b.version);
  const options = { clock: new CountingClock(), systems, read, write: () => Promise.resolve(), compare };
  await expect(readRepair(options)).rejects.toThrow('compare(a, b) is NaN');
});

it('readRepair orders versions with `compare`, not as strings', async () => {
  const versions: Record<string, number> = { a: 9, b: 100, c: 20 };
  const result = await readRepair({
    systems: readWriteCounts(['a', 'b', 'c'], { read: 3, write: 3 }),
    read: async (member) => versions[member]!,
    write: async (member, version) => (versions[member] = version),
    compare: (a, b) => a - b,
  });
  expect([result.value, versions]).toEqual([100, { a: 100, b: 100, c: 100 }]);
});

it.each(['a', 'b'])(
  '`readRepair` writes the value back to member %s when that member lacks the key',
  async (missing) => {
    const system = majority(['a', 'b']);
    const result = await readRepair<number | undefined>({
      systems: { read: system, write: system },
      read: async (member) => (member === missing ? undefined : 7),
      write: async () => {},
      compare: (a = 0, b = 0) => a - b,
    });
    expect(result).toEqual({ value: 7, repaired: [missing] });
  },
);

describe('a write quorum that is larger than the read quorum', () => {
  const systems = readWriteCounts(['a', 'b', 'c', 'd', 'e'], { read: 2, write: 4 });
  const current = { a: [7, 1, 1], b: [7, 2, 1], c: [7, 3, 1] } as const;

  it('gets no writes if the reads that are still running find the same version', async () => {
    const { value, at, written, aborted } = await run({ ...current, d: [7, 4, 1], e: [7, 9000, 1] }, systems);
    expect([value, at, written]).toEqual([{ value: 7, repaired: [] }, 4, []]);
    expect(aborted).toContain('e');
  });

  it('is repaired as soon as those reads rule out a current quorum', async () => {
    const { value, at } = await run({ ...current, d: [6, 4, 1], e: [6, 5, 2] }, systems);
    expect([value, at]).toEqual([{ value: 7, repaired: ['d'] }, 6]);
  });

  it('leaves time for the repair under a short timeout', async () => {
    const { value } = await run({ ...current, d: [7, 9000, 1], e: [7, 9000, 2] }, systems, { timeoutMs: 20 });
    expect(value).toEqual({ value: 7, repaired: ['d'] });
  });

  it('does not count a member whose read has failed as current', async () => {
    const read = async (member: NodeId): Promise<number> => {
      if (member === 'a') throw definiteError;
      return member === 'e' ? new Promise(() => {}) : Promise.resolve(7);
    };
    const { written } = await run({ ...current, d: [7, 1, 1], e: [7, 1, 2] }, systems, { read });
    expect(written).not.toEqual([]);
  });

  it('is repaired after 25 ms if those reads hang', async () => {
    const { value, at } = await run({ ...current, d: [7, 9000, 1], e: [7, 9000, 2] }, systems);
    expect([value, at]).toEqual([{ value: 7, repaired: ['d'] }, 28]);
  });
});

describe('a single quorum system', () => {
  const replicas = { a: [1, 1, 1], b: [2, 2, 1], c: [2, 9, 1] } as const;

  it('serves for both reads and writes', async () => {
    expect((await run(replicas, majority(['a', 'b', 'c']))).value).toEqual({ value: 2, repaired: ['a'] });
  });

  it('is refused if two of its quorums share no member', async () => {
    expect((await run(replicas, readWriteCounts(['a', 'b', 'c'], { read: 1, write: 3 }).read)).error).toBeInstanceOf(
      DisjointQuorumsError,
    );
  });
});
