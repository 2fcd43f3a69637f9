import { isQuorateError } from '../../../core/errors.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import { assert, rejects, assertEqual, skipUnless, described, type ConformanceCase } from './case.ts';
import { formatEntries, type StoreTest } from './store-fixture.ts';

/** Keys that an engine might mistake for paths, patterns or escapes, in sorted order. */
const EDGE_CASE_KEYS = [' ', '%2F', '*', '..', '/', '//', 'a', 'a b', 'a/', 'a/b', 'a>', 'é', '日本', '🐑'];

/** Conformance cases for reading, writing and listing the keys of a coordination store. */
export function entryCases(test: StoreTest): ConformanceCase[] {
  return [...valueCases(test), ...conditionCases(test), ...listCases(test), ...queueCases(test), ...limitCases(test)];
}

function valueCases(test: StoreTest): ConformanceCase[] {
  return [
    test('returns what was stored, and null for what was not', async (store) => {
      const revision = await store.put('a', 'one');
      const entry = await store.get('a');
      assertEqual('the entry', [entry?.key, entry?.text, entry?.revision], ['a', 'one', revision]);
      assertEqual('a key that was never stored', await store.get('b'), null);
    }),
    described(
      'Any string, any bytes and the empty value are stored unchanged.',
      test('keeps texts of all characters, bytes of all values, and nothing at all', async (store) => {
        const text = 'é 日本 🐑 "\\\r\n\u0000\uFEFF';
        const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
        await store.put('text', text);
        await store.put('bytes', bytes);
        await store.put('nothing', '');
        assertEqual('the string value', (await store.get('text'))?.text, text);
        assertEqual('the bytes', Array.from((await store.get('bytes'))!.bytes), Array.from(bytes));
        assertEqual('the length of the empty value', (await store.get('nothing'))?.bytes.length, 0);
      }),
    ),
    test('raises the revision with each write, also of a key that was deleted', async (store) => {
      const revisions = [await store.put('a', '1'), await store.put('b', '1'), await store.put('a', '2')];
      await store.delete('a');
      revisions.push(await store.put('a', '3'), await store.put('b', '2'));
      const sorted = [...new Set(revisions)].sort((x, y) => (x < y ? -1 : 1));
      assertEqual('the revisions', revisions, sorted);
    }),
    test('deletes a key, and says whether it was there', async (store) => {
      await store.put('a', '1');
      assertEqual('the first delete', await store.delete('a'), true);
      assertEqual('the second delete', await store.delete('a'), false);
      assertEqual('the deleted key', await store.get('a'), null);
    }),
    test('shows a client what another one has written', async (store, fixture) => {
      skipUnless(store.caps.linearizable, 'caps.linearizable');
      const other = await fixture.open();
      for (let round = 0; round < 10; round++) {
        await store.put('a', `${round}`);
        assertEqual('the value read by the other client', (await other.get('a'))?.text, `${round}`);
      }
    }),
  ];
}

function conditionCases(test: StoreTest): ConformanceCase[] {
  return [
    test('creates a key once', async (store) => {
      const revision = await store.put('a', 'first', { ifRevision: 0n });
      await rejects('the second creation', 'conflict', () => store.put('a', 'second', { ifRevision: 0n }));
      const entry = await store.get('a');
      assertEqual('the stored entry', [entry?.text, entry?.revision], ['first', revision]);
    }),
    described(
      'A conditional write is a compare-and-swap on the revision of the key.',
      test('writes only over the revision that the caller knows', async (store) => {
        const first = await store.put('a', '1');
        const second = await store.put('a', '2', { ifRevision: first });
        await rejects('a write with a stale ifRevision', 'conflict', () => store.put('a', '3', { ifRevision: first }));
        await rejects('a delete with a stale ifRevision', 'conflict', () => store.delete('a', { ifRevision: first }));
        assertEqual('the stored entry', (await store.get('a'))?.text, '2');
        assertEqual('a delete with the current ifRevision', await store.delete('a', { ifRevision: second }), true);
        await rejects('a write with the ifRevision of a deleted key', 'conflict', () =>
          store.put('a', '4', { ifRevision: second }),
        );
      }),
    ),
    described(
      'A revision from before a key was deleted and recreated no longer matches (the ABA problem).',
      test('does not take a key that was created again for the old one', async (store) => {
        const old = await store.put('a', 'old');
        await store.delete('a');
        await store.put('a', 'new');
        await rejects('a write with the revision of the deleted key', 'conflict', () =>
          store.put('a', 'lost', { ifRevision: old }),
        );
        await rejects('a delete with the revision of the deleted key', 'conflict', () =>
          store.delete('a', { ifRevision: old }),
        );
      }),
    ),
    test('loses no increment of clients that write at once', async (store, fixture) => {
      const clients = [store, await fixture.open(), await fixture.open()];
      await store.put('sum', '0');
      await Promise.all(clients.map((client) => increment(client, 10)));
      assertEqual('the sum', (await store.get('sum'))?.text, '30');
    }),
    described(
      'A write with `guard` succeeds only while that lock is held.',
      test('makes a write depend on a lock', async (store) => {
        skipUnless(store.caps.guards, 'caps.guards');
        const guard = { key: 'lock', token: await store.put('lock', 'me') };
        const revision = await store.put('a', '1', { guard, ifRevision: 0n });
        await rejects('a guarded write with the wrong ifRevision', 'conflict', () =>
          store.put('a', '2', { guard, ifRevision: 0n }),
        );
        await store.put('lock', 'another owner');
        await rejects('a write without the lock', 'not-held', () => store.put('a', '3', { guard }));
        await rejects('a delete without the lock', 'not-held', () =>
          store.delete('a', { guard, ifRevision: revision }),
        );
        assertEqual('the stored entry', (await store.get('a'))?.text, '1');
      }),
    ),
  ];
}

/** Increments the key `sum` by compare-and-set, `times` times. */
async function increment(store: CoordinationStore, times: number): Promise<void> {
  for (let done = 0; done < times;) {
    const { text, revision } = (await store.get('sum'))!;
    try {
      await store.put('sum', `${Number(text) + 1}`, { ifRevision: revision });
      done++;
    } catch (error) {
      if (!isQuorateError(error, 'conflict')) throw error;
    }
  }
}

function listCases(test: StoreTest): ConformanceCase[] {
  return [
    test('lists what begins with a prefix, in the order of the keys', async (store) => {
      for (const key of ['a/2', 'b', 'a/10', 'a', 'a/1', 'a0']) await store.put(key, key);
      const { entries, revision } = await store.list('a/');
      assertEqual('the entries', formatEntries(entries), ['a/1=a/1', 'a/10=a/10', 'a/2=a/2']);
      assert(revision >= entries[0]!.revision, 'the listing to be as new as its entries', revision);
      assertEqual('a prefix that matches no key', (await store.list('c')).entries, []);
    }),
    test('lists only the first entries of a prefix', async (store) => {
      for (const key of ['a/3', 'a/1', 'b', 'a/2', 'a']) await store.put(key, key);
      assertEqual('the entries with limit 2', formatEntries((await store.list('a/', { limit: 2 })).entries), [
        'a/1=a/1',
        'a/2=a/2',
      ]);
      assertEqual(
        'the number of entries with limit 10',
        formatEntries((await store.list('a/', { limit: 10 })).entries).length,
        3,
      );
    }),
    described(
      'Keys that look like paths, patterns or escapes are treated literally.',
      test('takes keys as they are', async (store) => {
        for (const key of [...EDGE_CASE_KEYS].reverse()) await store.put(key, `value of ${key}`);
        const { entries } = await store.list('');
        assertEqual(
          'the entries',
          entries.map(({ key }) => key),
          EDGE_CASE_KEYS,
        );
        for (const key of EDGE_CASE_KEYS)
          assertEqual(`the value of ${key}`, (await store.get(key))?.text, `value of ${key}`);
        assertEqual('the entries with prefix a/', formatEntries((await store.list('a/')).entries), [
          'a/=value of a/',
          'a/b=value of a/b',
        ]);
        for (const key of EDGE_CASE_KEYS) assertEqual(`deleting ${key}`, await store.delete(key), true);
      }),
    ),
  ];
}

function queueCases(test: StoreTest): ConformanceCase[] {
  return [
    described(
      '`previous` returns the entry that precedes a revision in a queue.',
      test('finds who stands before in a queue', async (store) => {
        const tokens: bigint[] = [];
        for (const key of ['q/c', 'q/a', 'q/b']) tokens.push(await store.put(key, ''));
        await store.put('other', '');
        assertEqual('the entry before the third', (await store.previous('q/', tokens[2]!))?.key, 'q/a');
        assertEqual('the entry before the first', await store.previous('q/', tokens[0]!), null);
        assertEqual('the entry before revision 1', await store.previous('q/', 1n), null);
        await store.delete('q/a');
        assertEqual(
          'the entry before the third, once the second is deleted',
          (await store.previous('q/', tokens[2]!))?.key,
          'q/c',
        );
      }),
    ),
    described(
      '`enqueue` appends to a queue, and rejects a name that is already in it.',
      test('takes the last place in a queue, once', async (store) => {
        await store.put('other', '');
        const first = await store.enqueue('q/', 'b', 'one');
        const second = await store.enqueue('q/', 'a', 'two');
        await rejects('enqueuing the same name again', 'conflict', () => store.enqueue('q/', 'b', 'three'));
        assertEqual('the entry before the first', first.previous, null);
        assertEqual('the entry before the second', formatEntries([second.previous!]), ['q/b=one']);
        const entry = await store.get('q/a');
        assertEqual('the second queue entry', [entry?.text, entry?.revision], ['two', second.revision]);
      }),
    ),
  ];
}

function limitCases(test: StoreTest): ConformanceCase[] {
  return [
    described(
      'Keys and values up to the limits in `caps` are accepted, and larger ones get a specific error code.',
      test('takes keys and values up to its limits, and names those beyond', async (store) => {
        const { maxKeyBytes, maxValueBytes } = store.caps;
        const key = 'k'.repeat(maxKeyBytes);
        await store.put(key, 'v');
        assertEqual('the value of the longest key', (await store.get(key))?.text, 'v');
        await rejects('a longer key', 'invalid-key', () => store.put(`${key}k`, 'v'));
        if (maxValueBytes > 4 * 1024 * 1024) return;
        await store.put('a', new Uint8Array(maxValueBytes));
        assertEqual('the length of the largest value', (await store.get('a'))?.bytes.length, maxValueBytes);
        await rejects('a larger value', 'too-large', () => store.put('a', new Uint8Array(maxValueBytes + 1)));
      }),
    ),
    test('refuses keys that are empty or cannot be encoded', async (store) => {
      for (const key of ['', 'a\0b', '\uD800'])
        await rejects(`the key ${key}`, 'invalid-key', () => store.put(key, ''));
    }),
    test('gives up a call whose signal has aborted', async (store) => {
      const reason = new Error('enough');
      const signal = AbortSignal.abort(reason);
      await rejects('put', reason, () => store.put('a', '1', { signal }));
      await rejects('get', reason, () => store.get('a', { signal }));
      assertEqual('the stored entry', await store.get('a'), null);
    }),
    test('refuses calls after it was closed', async (store) => {
      await Promise.all([store.close(), store.close()]);
      await rejects('get', 'closed', () => store.get('a'));
      await rejects('put', 'closed', () => store.put('a', '1'));
      await rejects('openSession', 'closed', () => store.openSession());
    }),
  ];
}
