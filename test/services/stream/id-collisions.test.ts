import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import type { Append, Appended, StreamEngine, StreamInfo } from '../../../src/services/stream/engine.ts';
import { versionConflict } from '../../../src/services/stream/errors.ts';
import { IdCollisionResolver, USER_ID_MARKER } from '../../../src/services/stream/id-collision-resolver.ts';

const info = { name: 's' } as StreamInfo;
const outage = new QuorateError('timeout', 'down', { outcome: 'failed' });

/** Each letter is the id of a record. Lowercase ids are the user's, and uppercase ids are generated. */
function appendOf(key: string, ids: string, expected: number | null = 0): Append {
  const records = [...ids].map((id) => ({
    id,
    key,
    data: id,
    headers: {},
    ...(id >= 'a' && { [USER_ID_MARKER]: true }),
  }));
  return { partition: 0, expected, records };
}

/** A resolver on one partition that deduplicates by id, and reads two records per page. */
function setup() {
  const [versions, keys, options] = [new Map<string, number>(), new Map<string, string[]>(), {}];
  function write({ records, expected }: Append): Appended {
    const key = records[0]!.key!;
    const [ids, fresh] = [keys.get(key) ?? [], records.filter(({ id }) => !versions.has(id))];
    if (fresh.length > 0 && expected !== null && expected !== ids.length)
      return { refused: versionConflict(info, key, expected, ids.length) };
    for (const { id } of fresh) versions.set(id, ids.push(id));
    keys.set(key, ids);
    return { added: fresh.length, next: 0, version: versions.get(records.at(-1)!.id)! };
  }
  let requests = 0;
  const engine = {
    append: vi.fn(async (_: StreamInfo, appends: readonly Append[], given: object) => {
      expect([given === options, appends.length > 0, ++requests < 50]).toEqual([true, true, true]);
      return appends.map(write);
    }),
    readKey: vi.fn(
      async (_: StreamInfo, { key, afterVersion }: { key: string; afterVersion: number }, given: object) => {
        expect(given).toBe(options);
        return { records: (keys.get(key) ?? []).slice(afterVersion, afterVersion + 2).map((id) => ({ id })) };
      },
    ),
  };
  const resolver = new IdCollisionResolver(engine as unknown as StreamEngine, info, options);
  /** The stored ids of a key. A star follows each derived id. */
  const idsOf = (key: string) =>
    keys
      .get(key)!
      .map((id) => id.replace(/:.*/, '*'))
      .join('');
  return { engine, write, versions, keys, idsOf, send: (...appends: Append[]) => resolver.append(appends) };
}

it.each([
  ['has no expected version', appendOf('ann', 'tu', null)],
  ['has only generated ids', appendOf('ann', 'TU')],
  ['comes from an aggregate', { ...appendOf('ann', 'tu'), mayBePassed: true }],
  ['has one new record', appendOf('ann', 't')],
  ['expects a future version', appendOf('ann', 't', 3)],
])('an append that %s takes one request', async (_, append) => {
  const { send, engine } = setup();
  await send(append, appendOf('bob', 'x'));
  expect([engine.append.mock.calls.length, engine.readKey.mock.calls.length]).toEqual([1, 0]);
});

it('in a mixed batch, only colliding ids in appends with an expected version are replaced', async () => {
  const { send, idsOf } = setup();
  const others = [appendOf('cy', 't'), appendOf('cy', 'z', 1), appendOf('di', 't', null), appendOf('ed', 'u')];
  const answers = await send(appendOf('ann', 'tu', null), appendOf('bob', 'Xty'), ...others);
  expect(answers).toMatchObject([2, 3, 1, 1, 0, 1].map((added) => ({ added })));
  expect(['ann', 'bob', 'cy', 'di', 'ed'].map(idsOf)).toEqual(['tu', 'Xt*y', 't*z', '', 'u*']);
});

it('a derived id has a fixed format, so that all releases recognize a retry', async () => {
  const { send, keys } = setup();
  await send(appendOf('ann', 't'), appendOf('bob', 't'));
  expect(keys.get('bob')).toEqual(['t:b51b1f0c60b4afdda99ecdad185bbff8']);
});

it.each(['a', 'e', 'defgh', 'aeh'])(
  'the stored ids "%s" (one per letter) are detected as duplicates on any page of the key\'s history',
  async (ids) => {
    const { send, write } = setup();
    write(appendOf('ann', 'abcdefghij'));
    expect(await send(appendOf('ann', ids, 10))).toMatchObject([{ added: 0 }]);
  },
);

it('an append that repeats some ids of its own key stores the other records', async () => {
  const { send, write } = setup();
  write(appendOf('ann', 'abcde'));
  expect(await send(appendOf('ann', 'axy', 5))).toMatchObject([{ added: 2, version: 7 }]);
});

it('a retry is still a duplicate after the colliding id has expired, but a stale append is a conflict', async () => {
  const { send, versions } = setup();
  await send(appendOf('ann', 't'), appendOf('bob', 't'));
  versions.delete('t');
  expect(await send(appendOf('bob', 't'))).toMatchObject([{ added: 0, version: 1 }]);
  expect(await send(appendOf('bob', 'x'))).toMatchObject([{ refused: { code: 'conflict' } }]);
});

it('an append that is refused for a full stream is not sent again with other ids', async () => {
  const [{ send, engine }, answers] = [setup(), [{ refused: new QuorateError('stream-full', 'full') }]];
  engine.append.mockResolvedValueOnce(answers);
  expect(await send(appendOf('ann', 't'))).toEqual(answers);
});

it.each([
  ['tu', { added: 2 }],
  ['u', { refused: { code: 'conflict', outcome: 'unknown' } }],
])('if another key takes the ids %s after the check, an append of "t" and "u" gives %j', async (ids, answer) => {
  const { send, engine, write } = setup();
  engine.append.mockImplementationOnce(async (_, probes) => [...probes, appendOf('ann', ids)].map(write).slice(0, -1));
  expect(await send(appendOf('bob', 'tu'))).toMatchObject([answer]);
});

it.each([
  ['nothing was written', 'failed', [appendOf('ann', 't'), appendOf('bob', 't')]],
  ['a later append was written', 'unknown', [appendOf('bob', 't'), appendOf('cy', 'x')]],
  ['an append was written with a derived id', 'unknown', [appendOf('cy', 't'), appendOf('bob', 't')]],
])('if a read fails after %s, the outcome is %s', async (_, outcome, appends) => {
  const { send, engine, write } = setup();
  write(appendOf('ann', 't'));
  const read = engine.readKey.getMockImplementation()!;
  engine.readKey.mockImplementation((...given) => (given[1].key === 'bob' ? Promise.reject(outage) : read(...given)));
  await expect(send(...appends)).rejects.toMatchObject({ code: 'timeout', outcome });
});

it('a collision on an erased key does not fail the other appends of its batch', async () => {
  const { send, engine } = setup();
  engine.readKey.mockRejectedValue(new QuorateError('erased', 'erased'));
  expect((await send(appendOf('ann', 't'), appendOf('bob', 't')))[0]).toMatchObject({ added: 1 });
});
