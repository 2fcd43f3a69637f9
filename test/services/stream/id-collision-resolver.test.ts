import { expect, it } from 'vitest';
import { Aggregate, memoryStreams } from '../../../src/entries/stream.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { refusalOf, versionConflict } from '../../../src/services/stream/errors.ts';

function open() {
  const clock = new VirtualClock();
  const stream = memoryStreams({ clock }).stream<string>('accounts', { versioned: true });
  const append = (key: string, ids: string, expected = 0) =>
    stream.append(
      Array.from(ids, (id) => ({ id, key, data: id })),
      { expected },
    );
  return { clock, stream, append };
}

it.each(['t', 'tu', 'tx', 'xty'])(
  '`append` stores the ids %s once and in order, even though another key uses ids "t" and "u"',
  async (ids) => {
    const { stream, append } = open();
    await Promise.all([append('ann', 'tu'), append('bob', ids), append('bob', 'z', ids.length)]);
    expect(await append('bob', ids)).toMatchObject({ added: 0, version: ids.length });
    let stored = '';
    for await (const { data } of stream.readKey('bob')) stored += data;
    expect(stored).toBe(`${ids}z`);
  },
);

it('when two keys use the same record id, each key has its own deduplication window', async () => {
  const { clock, append } = open();
  for (const key of ['ann', 'bob']) await append(key, 't').then(() => clock.run(100_000));
  expect(await append('bob', 't')).toMatchObject({ added: 0, version: 1 });
});

it('a version conflict error includes `actualVersion`', async () => {
  const { stream, append } = open();
  await append('ann', 'tu');
  await expect(append('bob', 't', 3)).rejects.toMatchObject({ code: 'conflict', actualVersion: 0 });
  const aggregate = new Aggregate(stream, { initial: () => 0, evolve: (n) => n + 1, decide: (event: string) => event });
  await expect(aggregate.execute('ann', 'v', { expected: 1 })).rejects.toMatchObject({ actualVersion: 2 });
  const replicated = versionConflict(await stream.status(), 'has version 7, and 8 was expected;', 1, 0);
  expect(refusalOf(replicated).actualVersion).toBe(0);
});

it('a refusal has `actualVersion` only if the member sent it', () => {
  const refusal = { code: 'conflict', message: 'm' };
  expect(refusalOf({ ...refusal, actualVersion: 0 }).actualVersion).toBe(0);
  expect(refusalOf(refusal)).not.toHaveProperty('actualVersion');
});
