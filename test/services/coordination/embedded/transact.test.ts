import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { memoryStore, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { listAt, transact } from '../../../../src/entries/coordination/embedded.ts';
import type { StorePlace } from '../../../../src/entries/testing.ts';
import { embeddedFixture } from './store-fixture.ts';

describe('a transaction on an embedded store', () => {
  let place: StorePlace;
  let store: CoordinationStore;
  beforeAll(async () => {
    place = await embeddedFixture(['a']);
    store = await place.open();
  });
  afterAll(() => place.remove!());

  it.each([16_380, 20_000])(
    "returns a previous value of %i bytes, which is too large for the session's result cache",
    async (length) => {
      await store.put('large', 'x'.repeat(length));
      const { entries } = await transact(store, { then: [{ delete: 'large' }] });
      expect(entries[0]!.text).toHaveLength(length);
    },
  );

  it('runs either `then` or `else`, with all writes at one revision', async () => {
    const revision = await store.put('from', '10');
    await store.put('to', '0');
    const move = {
      if: [{ key: 'from', revision }],
      then: [
        { put: 'from', value: '9' },
        { put: 'to', value: '1' },
      ],
      else: [{ get: 'from' }],
    };
    const moved = await transact(store, move);
    expect(moved.succeeded).toBe(true);
    expect(moved.entries.map((entry) => entry?.text)).toEqual(['10', '0']);
    const { entries } = await store.list('');
    expect(entries.map((entry) => [entry.text, entry.revision])).toEqual([
      ['9', moved.revision],
      ['1', moved.revision],
    ]);
    const again = await transact(store, move);
    expect([again.succeeded, again.entries[0]?.text]).toEqual([false, '9']);
  });

  it('writes only if all its conditions hold', async () => {
    const revision = await store.put('left', 'l');
    const holding = [
      { key: 'left', revision },
      { key: 'left', value: 'l' },
      { key: 'none', revision: 0n },
    ];
    const failing = [
      { key: 'left', revision: 0n },
      { key: 'left', value: 'L' },
      { key: 'none', value: '' },
      { key: 'none', revision },
    ];
    const then = [{ put: 'all', value: '' }];
    for (const condition of failing) {
      for (const conditions of [
        [...holding, condition],
        [condition, ...holding],
      ]) {
        expect(await transact(store, { if: conditions, then })).toMatchObject({ succeeded: false, revision });
      }
    }
    expect(await store.get('all')).toBeNull();
    expect(await transact(store, { if: holding, then })).toMatchObject({ succeeded: true });
  });

  it('rejects more than 128 steps, or a closed session', async () => {
    const steps = (length: number) => Array.from({ length }, (_, at) => ({ get: `${at}` }));
    expect((await transact(store, { then: steps(128) })).entries).toHaveLength(128);
    await expect(transact(store, { then: [], else: steps(129) })).rejects.toMatchObject({ code: 'too-large' });
    const session = await store.openSession();
    await session.close();
    const then = [{ put: 'late', value: '', session }];
    await expect(transact(store, { then })).rejects.toMatchObject({ code: 'closed' });
  });

  it('changes nothing when a step is refused', async () => {
    const then = [
      { put: 'twice', value: '1' },
      { put: 'twice', value: '2' },
    ];
    await expect(transact(store, { then })).rejects.toMatchObject({ code: 'duplicate-key', outcome: 'failed' });
    expect(await store.get('twice')).toBeNull();
  });

  it('leaves earlier revisions readable with `listAt`', async () => {
    const revision = await store.put('old', 'before');
    await transact(store, { then: [{ delete: 'old' }] });
    expect((await listAt(store, 'old', revision)).entries[0]?.text).toBe('before');
    await expect(listAt(store, 'old', revision + 100n)).rejects.toMatchObject({ code: 'future-revision' });
  });

  it('throws `not-supported` on a store that is not embedded', async () => {
    await expect(transact(memoryStore(), { then: [] })).rejects.toMatchObject({ code: 'not-supported' });
  });

  it('can write a key that is deleted when its session closes', async () => {
    const session = await store.openSession();
    await transact(store, { then: [{ put: 'leased', value: '', session }] });
    await session.close();
    expect(await store.get('leased')).toBeNull();
  });

  it('compares values that are not ASCII', async () => {
    for (const value of ['größer', Uint8Array.of(0, 255)]) {
      await store.put('odd', value);
      expect(await transact(store, { if: [{ key: 'odd', value }], then: [] })).toMatchObject({ succeeded: true });
    }
  });

  it('leaves revision 1 readable as an empty store', async () => {
    await store.put('later', '');
    expect((await listAt(store, '', 1n)).entries).toEqual([]);
  });

  it('triggers a watch event when it deletes a non-ASCII key', async () => {
    await store.put('größe', '');
    const events = store.watch('grö')[Symbol.asyncIterator]();
    await events.next();
    await transact(store, { then: [{ delete: 'größe' }] });
    expect((await events.next()).value).toMatchObject({ type: 'delete', key: 'größe' });
    await events.return?.();
  });

  it('returns a revision that works as a guard token, even for a non-ASCII key', async () => {
    const { revision } = await transact(store, { then: [{ put: 'tür', value: '' }] });
    expect(await store.put('guarded', '', { guard: { key: 'tür', token: revision } })).toBe(revision + 1n);
  });

  it('moves a key to the back of its queue by rewriting it', async () => {
    for (const key of ['queue/a', 'queue/b']) await store.put(key, '');
    const { revision } = await transact(store, { then: [{ put: 'queue/a', value: '' }] });
    expect(await store.previous('queue/', revision + 1n)).toMatchObject({ key: 'queue/a' });
  });
});
