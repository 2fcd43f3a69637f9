import { expect, it, vi } from 'vitest';
import type { KeyPage } from '../../../../src/services/stream/embedded/protocol.ts';
import { range } from '../../jobs/world.ts';
import { bareMember, LAYOUT } from './bare-member.ts';

it('watchers are notified once when their stream is deleted, and not about a recreated stream', async () => {
  const { service, engine, info, machine } = await bareMember();
  const followers = range(3).map(() => vi.fn());
  for (const tell of followers) service.follow(info, 0, tell);
  await engine.delete(info);
  await engine.open({ ...LAYOUT, id: 'new' });
  await engine.delete(machine.state.streams.get('s')!.info);
  for (const tell of followers) expect(tell.mock.calls).toEqual([[{ index: 2, partitions: null }]]);
});

it.each(['maxBytes', 'maxAgeMs'])(
  '`open` stores a changed %s, and proposes no command when the value is unchanged',
  async (limit) => {
    const { engine, node } = await bareMember({ maxBytes: 5, maxAgeMs: 5 });
    node.propose.mockClear();
    for (const value of [7, 7, null])
      expect(await engine.open({ ...LAYOUT, [limit]: value })).toMatchObject({
        maxBytes: 5,
        maxAgeMs: 5,
        [limit]: value,
      });
    expect(node.propose).toHaveBeenCalledTimes(2);
  },
);

it('a stream member delays reads while segment files are being fetched', async () => {
  const { clock, engine, info, machine, files, append } = await bareMember();
  await append(0);
  const fetched = Promise.withResolvers<void>();
  vi.spyOn(machine, 'reconciling', 'get').mockReturnValue(fetched.promise);
  const read = vi.spyOn(files, 'read');
  const page = engine.read(info, 0, 0);
  await clock.run(1);
  expect(read).not.toHaveBeenCalled();
  fetched.resolve();
  expect(await page).toMatchObject({ next: 1 });
});

it('a stream member does not report damage when a file is trimmed during a read', async () => {
  const { engine, info, machine, files, stamp, append, report } = await bareMember();
  await append(0);
  const { end } = machine.state.find(info).partitions[0]!;
  vi.spyOn(files, 'read').mockImplementationOnce(async () => {
    machine.state.apply({ $stream: 'cut', ...info, ...stamp, starts: [[0, { ...end }]] }, 3);
    return new Uint8Array(0);
  });
  await expect(engine.read(info, 0, 0)).rejects.toMatchObject({ code: 'trimmed' });
  expect(report).not.toHaveBeenCalled();
});

it.each([
  ['EDQUOT', 'journal-full'],
  ['EIO', 'journal-failed'],
])("the disk error %s during a read fails both the read and the member's state machine", async (system, code) => {
  const { service, info, files, node, append } = await bareMember();
  await append(0);
  vi.spyOn(files, 'write').mockRejectedValue({ code: system });
  await expect(service.answer({ $stream: 'read', ...info, partition: 0, from: 0 }, undefined)).rejects.toMatchObject({
    code,
  });
  await expect(node.propose.mock.results.at(-1)!.value).rejects.toMatchObject({ code });
});

it('a `readKey` page ends with the record that takes the page past 1 MiB', async () => {
  const { engine, info, append } = await bareMember({ versioned: true });
  for (const digit of '1234') await append(1, 'k', digit.repeat(350_000));
  const { records, version } = await engine.readKey(info, { partition: 1, key: 'k', afterVersion: 0 });
  expect([records.map(({ data }) => data.at(-1)), version]).toEqual([['1', '2', '3'], 4]);
});

it.each(['read', 'readKey'] as const)(
  '%s returns as many records as fit in a message, and at least one',
  async ($stream) => {
    const { service, info, append } = await bareMember({ versioned: true });
    const request = { $stream, ...info, partition: 0, from: 0, key: 'k', afterVersion: 0 };
    const bytesIn = async (roomBytes?: number) =>
      ((await service.answer({ ...request, roomBytes }, undefined)) as KeyPage).frames.length;
    const one = await append(0).then(() => bytesIn());
    const two = await append(0).then(() => bytesIn());
    await append(0);
    expect(await Promise.all([1, two - 1, two].map(bytesIn))).toEqual([one, one, two]);
  },
);
