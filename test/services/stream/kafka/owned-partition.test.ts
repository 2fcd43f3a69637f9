import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { OwnedPartition } from '../../../../src/services/stream/kafka/owned-partition.ts';
import { readCommits, toMetadata, type KafkaCommit } from '../../../../src/services/stream/kafka/commits.ts';
import { never } from '../../jobs/world.ts';
import type { Assignment } from '../../../../src/services/stream/engine.ts';

const STORED = { offset: 5, token: 41, isCopy: true, seek: { id: 'old', offset: 2 } };
const staleGeneration = () => Object.assign(new Error('refused'), { type: 'ILLEGAL_GENERATION' });

async function open(marks: readonly KafkaCommit[] = [{ offset: 0, token: 0, seek: null }, STORED]) {
  const clock = new VirtualClock();
  const started = Promise.withResolvers<Assignment>();
  const run = (assignment: Assignment) => {
    started.resolve(assignment);
    return never();
  };
  const holder = {
    member: { run, report: vi.fn(), starts: new Map([7, 8].entries()) },
    reader: { forget: vi.fn() },
    retryOptions: { clock, backoffMs: 10, maxBackoffMs: 10 },
    reportFailure: vi.fn(),
    joins: 1,
    isRebalancing: false,
    isWorking: true,
    checkSession: vi.fn(),
    readCommits: async () => marks,
    commit: vi.fn(async () => {}),
  };
  const owned = new OwnedPartition(holder as never, 1);
  return { clock, holder, holding: owned, assignment: await started.promise };
}

it('a partition owner commits a higher fencing token before it starts, even if the clock is behind', async () => {
  const { holder, assignment } = await open();
  expect(holder.commit.mock.calls).toEqual([[1, { ...STORED, token: 42 }]]);
  expect(assignment).toMatchObject({ ...STORED, token: 42n });
});

it.each([true, undefined])(
  'a partition owner preserves the token and seek when committing with `isCopy: %s`',
  async (isCopy) => {
    const { holder, assignment } = await open();
    await assignment.commit(0, isCopy);
    expect(holder.commit).toHaveBeenLastCalledWith(1, { ...STORED, token: 42, offset: 0, isCopy: isCopy ?? false });
  },
);

const NONE = { offset: null, token: 0, seek: null };

/** Stores commits as a broker would, and reads them back. */
function readBack(...marks: KafkaCommit[]) {
  const partitions = marks.map((mark, partition) => ({
    partition,
    offset: mark.offset ?? -1,
    metadata: toMetadata(mark),
  }));
  const topics = { groupIds: { idOf: () => 'g' }, callAdmin: async () => [{ partitions }] };
  return readCommits(topics as never, { partitions: marks.length } as never, 'g');
}

it("a new group's first commit stores start offsets only for partitions that already exist", async () => {
  const { holder, assignment } = await open([NONE, NONE]);
  await assignment.commit(9);
  const [, first] = holder.commit.mock.lastCall as unknown as [number, KafkaCommit];
  expect(await readBack(NONE, first, NONE)).toMatchObject([{ offset: 7, isCopy: true }, { offset: 9 }, NONE]);
  expect((await readBack(STORED, first))[1]!.starts).toBeUndefined();
});

it("`toMetadata` omits start offsets that would exceed the broker's metadata limit", () => {
  expect(toMetadata({ ...STORED, starts: Array<number>(151).fill(1e8) })).not.toContain('starts');
});

it('a seek releases the assignment, whose final commit does not undo the seek', async () => {
  const { holder, holding: owned, assignment } = await open();
  await owned.seek({ id: 'new', offset: 1 });
  expect(assignment.releasing.aborted).toBe(true);
  await assignment.commit(9);
  expect(holder.commit).toHaveBeenLastCalledWith(1, expect.objectContaining({ offset: 1 }));
});

it('a consumer loses its partition when Kafka rejects a commit for a stale generation', async () => {
  const { clock, holder, assignment } = await open();
  holder.commit.mockRejectedValueOnce(staleGeneration());
  const result = assignment.commit(9).catch((error: unknown) => error);
  await clock.run(100);
  expect(await result).toMatchObject({ code: 'not-held' });
  expect([assignment.signal.aborted, assignment.releasing.aborted]).toEqual([true, true]);
  expect(holder.reader.forget).toHaveBeenCalledWith(1);
});

it('a partition owner retries a commit that was rejected during a rejoin', async () => {
  const { clock, holder, assignment } = await open();
  holder.commit.mockImplementationOnce(async () => {
    holder.joins++;
    throw staleGeneration();
  });
  await Promise.all([assignment.commit(9), clock.run(100)]);
  expect(holder.commit).toHaveBeenCalledTimes(3);
});

it('`requireValid` throws for an expired session without waiting for a timer', async () => {
  const { holder, holding: owned, assignment } = await open();
  holder.checkSession.mockImplementation(() => owned.lose('expired'));
  expect(() => assignment.requireValid()).toThrow('expired');
});
