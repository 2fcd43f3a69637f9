import { expect, vi } from 'vitest';
import { QuorateError } from 'quorate/core';
import { memoryStreams } from 'quorate/stream';
import { VirtualClock } from 'quorate/testing';
import { sleep } from '../../../src/core/waiting/index.ts';
import { NotLeaderError } from '../../../src/host/log/log-errors.ts';
import { SLOW_MS } from '../../../src/services/stream/append-queue.ts';
import { REPAIR_INTERVAL_MS } from '../../../src/services/stream/embedded/repairs.ts';
import type { Appended } from '../../../src/services/stream/engine.ts';
import { IdCollisionResolver, USER_ID_MARKER } from '../../../src/services/stream/id-collision-resolver.ts';
import { drive } from '../../services/jobs/drive.ts';
import { unavailable } from '../../services/jobs/world.ts';
import { bareMember } from '../../services/stream/embedded/bare-member.ts';
import { infoOf } from '../../services/stream/samples.ts';
import type { OrderedRows } from './order.ts';

const refusedAt = (actualVersion: number) => ({ refused: { actualVersion } });

/** An append to a new key, with an id that the user chose. */
const appendOf = (key: string, id: string) => ({
  partition: 0,
  expected: 0,
  records: [{ id, key, data: '1', headers: {}, [USER_ID_MARKER]: true }],
});

const FILE = '1-0-0.records';

/** A member with a file of nine records, which the other members have too. */
async function memberWithFile() {
  const member = await bareMember();
  const { machine, files, sources, clock } = member;
  for (let count = 0; count < 9; count++) await member.append(0);
  await Array.fromAsync(machine.snapshot());
  machine.start();
  const intact = await files.read(FILE, 0, Infinity);
  const size = intact.length / 9;
  sources.ask.mockImplementation(async (_, { position, length }) => intact.slice(position, position + length));
  const damage = async (offset: number): Promise<void> => {
    await files.write(FILE, offset * size, new Uint8Array(size));
    machine.repairs.add([{ name: FILE, from: offset * size, to: (offset + 1) * size }]);
  };
  // Stop before the periodic check of all files, which would find any damage that was forgotten.
  const repaired = () =>
    drive(clock, sleep(clock, REPAIR_INTERVAL_MS / 2), 1000).then(() => files.read(FILE, 0, Infinity));
  return { sources, intact, damage, repaired };
}

export default {
  stream: {
    async 'an append has the outcome `unknown` if one partition reports `unknown` and another `failed`'(inOrder) {
      const clock = new VirtualClock();
      await using streams = memoryStreams({ clock, onError() {} });
      const events = streams.stream('events', { versioned: true, partitions: 64 });
      await drive(clock, events.status());
      streams.engine.append = async (_, appends) => {
        if (appends.length === 1) {
          const outcome = appends[0]!.records[0]!.key as 'unknown' | 'failed';
          throw new QuorateError('internal', 'the partition is broken', { outcome });
        }
        await sleep(clock, SLOW_MS); // so the retry has one request for each partition
        throw new QuorateError('unavailable', 'nothing was sent', { outcome: 'failed' });
      };
      const keys = inOrder('unknown', 'failed');
      const writes = Promise.allSettled(keys.map((key) => events.write({ key, data: 1 }, { expected: 0 }, true)));
      const results = await drive(clock, writes, 100);
      expect(results[keys.indexOf('unknown')]).toMatchObject({ reason: { code: 'internal', outcome: 'unknown' } });
    },

    async 'an append has the outcome `unknown` if one of its partitions refuses it and the others store it'(inOrder) {
      await using streams = memoryStreams({ clock: new VirtualClock() });
      const refused = new QuorateError('stream-full', 'the partition is full', { outcome: 'failed' });
      streams.engine.append = async () => inOrder<Appended>({ added: 1, next: 1, version: null }, { refused });
      const appended = streams.stream('events', { partitions: 64 }).append([...'ab'].map((key) => ({ key, data: 1 })));
      await expect(appended).rejects.toMatchObject({ code: 'stream-full', outcome: 'unknown' });
    },

    async 'a failure has the outcome `unknown` after one append of its batch was stored and another was refused'(
      inOrder,
    ) {
      const answers = [...inOrder<object>({ added: 1, version: 1 }, refusedAt(0)), refusedAt(5)];
      const append = vi.fn().mockResolvedValueOnce(answers).mockRejectedValue(unavailable('failed'));
      const appends = [...'abc'].map((key) => appendOf(key, key));
      const resolver = new IdCollisionResolver({ append } as never, infoOf(), {});
      await expect(resolver.append(appends)).rejects.toMatchObject({
        code: 'unavailable',
        outcome: 'unknown',
      });
    },

    async 'a failure has the outcome `unknown` if an earlier round of its batch stored an append'(inOrder) {
      const stored = { added: 1, version: 1 };
      const append = vi.fn().mockRejectedValue(unavailable('failed'));
      append.mockResolvedValueOnce(inOrder<object>(stored, refusedAt(0)));
      append.mockResolvedValueOnce([refusedAt(0)]); // the check of the reused id
      append.mockResolvedValueOnce([refusedAt(5), refusedAt(5)]);
      // The second use of an id starts a new round.
      const appends = [appendOf('a', 'x'), appendOf('b', 'y'), appendOf('c', 'x'), appendOf('c', 'z')];
      const resolver = new IdCollisionResolver({ append } as never, infoOf(), {});
      await expect(resolver.append(appends)).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
    },
  },

  'stream/embedded': {
    async 'a refused append has the outcome `unknown` after a lost response and a change of leader'(inOrder) {
      const { clock, ask, append } = await bareMember();
      for (const error of inOrder<Error>(unavailable('unknown'), new NotLeaderError(null)))
        ask.mockRejectedValueOnce(error);
      ask.mockRejectedValueOnce(new QuorateError('unauthorized', 'no permission', { outcome: 'failed' }));
      await expect(drive(clock, append(0))).rejects.toMatchObject({ code: 'unauthorized', outcome: 'unknown' });
    },

    async 'both damaged ranges of a file are repaired if one is found while the other is being fetched'(inOrder) {
      const { sources, intact, damage, repaired } = await memberWithFile();
      const [first, second] = inOrder(2, 6);
      const answer = sources.ask.getMockImplementation()!;
      sources.ask.mockImplementationOnce((...request) => damage(second).then(() => answer(...request)));
      await damage(first);
      expect(await repaired()).toEqual(intact);
    },

    async 'both damaged ranges of a file are repaired if they are found at once'(inOrder) {
      const { intact, damage, repaired } = await memberWithFile();
      await Promise.all(inOrder(2, 6).map(damage));
      expect(await repaired()).toEqual(intact);
    },
  },
} satisfies OrderedRows;
