import { describe, expect, it, onTestFinished } from 'vitest';
import { connectEtcd, type Fetch } from '../../../../src/entries/coordination/etcd.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

type Answer = (path: string) => readonly object[];

/** Opens a store with the prefix `é/`, on a mock that sends the lines from `answer` and then ends the stream. */
async function open(answer: Answer) {
  const time = new VirtualTime();
  const sent: Record<string, unknown[]> = {};
  const fetch: Fetch = async (url, { body }) => {
    const path = url.split('/v3/')[1]!;
    (sent[path] ??= []).push(JSON.parse(body as string));
    return new Response(
      answer(path)
        .map((line) => `${JSON.stringify({ ...at(5), ...line })}\n`)
        .join(''),
    );
  };
  const store = await connectEtcd({
    endpoints: 'a.invalid',
    prefix: 'é/',
    fetch,
    clock: time.clock,
    onError: () => {},
  });
  onTestFinished(() => store.close());
  return { time, store, sent };
}

const at = (revision: number) => ({ header: { revision: `${revision}`, cluster_id: '1' } });
const stored = (key: string): string => Buffer.from(`é/${key}`).toString('base64');
const pair = (revision: number) => ({ key: stored(`k${revision}`), mod_revision: `${revision}` });
const events = (...revisions: number[]) => ({ ...at(20), events: revisions.map((each) => ({ kv: pair(each) })) });

it('a read stays within the prefix, and is linearizable', async () => {
  const { store, sent } = await open(() => [{ kvs: [pair(3)] }]);
  await store.get('k3');
  expect((await store.list('k', { limit: 3 })).entries).toMatchObject([{ key: 'k3', revision: 3n }]);
  const range = { key: stored('k'), range_end: stored('l'), revision: '0', limit: 3 };
  expect(sent['kv/range']!.slice(-2)).toEqual([{ key: stored('k3') }, range]);
});

it('a session rounds its TTL up, uses the granted TTL, and is lost when a renewal returns no TTL', async () => {
  const renewals = [{ TTL: '3' }, { TTL: '3' }];
  const ID = '9007199254740993';
  const { time, store, sent } = await open((path) => [
    path === 'lease/keepalive' ? (renewals.pop() ?? {}) : { ID, TTL: '3' },
  ]);
  const session = await store.openSession({ ttlMs: 1001 });
  expect([sent['lease/grant'], session.validUntil]).toEqual([[{ TTL: 2 }], 2970]);
  await time.until(() => session.signal.aborted || time.clock.now() > 5000);
  expect(sent['lease/keepalive']).toEqual([{ ID }, { ID }, { ID }]);
});

describe('a watch whose stream ends', () => {
  /** Returns the first `count` watch events. Reads return the most recently streamed key, unless `losesKey` is set. */
  async function watch(count: number, streams: object[][], losesKey = false) {
    let kvs: object[] = [];
    let next: object[] = [];
    const { time, store, sent } = await open((path) => {
      if (path !== 'watch') return [{ kvs }];
      const lines = streams.shift() ?? [at(20)];
      next = (lines.at(-1) as Partial<ReturnType<typeof events>>).events?.slice(-1).map(({ kv }) => kv) ?? [];
      return lines;
    });
    const follower = new WatchRecorder(store.watch(''));
    await time.until(() => {
      if (follower.events.length > 0 && !losesKey) kvs = next;
      return follower.events.length >= count;
    });
    const seen = follower.events.slice(0, count).map((event) => (event.type === 'put' ? event.entry.key : event.type));
    return { seen, sent };
  }

  it('resumes from its last event without duplicates', async () => {
    const { seen, sent } = await watch(5, [
      [at(5), events(6, 7)],
      [at(20), events(7, 8)],
      [at(20), events(8, 9)],
    ]);
    expect(seen).toEqual(['resync', 'k6', 'k7', 'k8', 'k9']);
    expect(sent['watch']).toMatchObject(
      ['0', '7', '8'].map((start_revision) => ({ create_request: { start_revision } })),
    );
  });

  it('resumes from the last progress notification, even after an error', async () => {
    const { seen, sent } = await watch(2, [
      [at(5), { result: at(8) }, { code: 14, message: 'no leader' }],
      [at(20), events(9)],
    ]);
    expect(seen).toEqual(['resync', 'k9']);
    expect(sent['watch']![1]).toMatchObject({ create_request: { start_revision: '8' } });
  });

  it('reports a deletion', async () => {
    const { seen } = await watch(3, [
      [at(5), events(6), { events: [{ type: 'DELETE', kv: { ...pair(6), mod_revision: '7' } }] }],
    ]);
    expect(seen).toEqual(['resync', 'k6', 'delete']);
  });

  it.each<[string, object[], boolean]>([
    ['has compacted its revision', [at(20), { canceled: true, compact_revision: '9' }], false],
    ['is at an earlier revision', [at(5)], false],
    ['has a different cluster id', [{ header: { revision: '20', cluster_id: '2' } }], false],
    ['has a different history', [at(20)], true],
  ])('resyncs when etcd %s', async (_, lines, losesKey) => {
    const { seen } = await watch(
      3,
      [
        [at(5), events(6)],
        [...lines, events(10)],
      ],
      losesKey,
    );
    expect(seen).toEqual(['resync', 'k6', 'resync']);
  });
});

describe('a write', () => {
  const conditions = { ifRevision: 3n, guard: { key: 'lock', token: 4n } };
  const found = (...revisions: number[]) => ({ response_range: { kvs: revisions.map(pair) } });
  const hasRevision = (key: string, mod_revision: string) => ({
    key: stored(key),
    target: 'MOD',
    result: 'EQUAL',
    mod_revision,
  });

  it.each([
    ['conflict', [4]],
    ['not-held', [6]],
    ['not-held', []],
  ])('fails with %s when the guard key is found at revisions %j', async (code, lock) => {
    const { store, sent } = await open(() => [{ responses: [found(2), found(...lock)] }]);
    await expect(store.put('k', '', conditions)).rejects.toMatchObject({ code });
    await expect(store.delete('k', conditions)).rejects.toMatchObject({ code });
    const compare = [hasRevision('k', '3'), hasRevision('lock', '4')];
    const failure = ['k', 'lock'].map((key) => ({ request_range: { key: stored(key) } }));
    expect(sent['kv/txn']).toMatchObject([
      { compare, failure },
      { compare, failure },
    ]);
  });

  it.each([
    [true, { succeeded: true, responses: [{ response_delete_range: { deleted: '1' } }] }],
    [false, { succeeded: true, responses: [{ response_delete_range: {} }] }],
    [false, { responses: [found(), found(4)] }],
  ])('`delete` returns %s for the response %j', async (isDeleted, answer) => {
    const { store } = await open(() => [answer]);
    expect(await store.delete('k', conditions)).toBe(isDeleted);
  });

  it('`enqueue` reads the last queue entry, then creates an entry bound to the session', async () => {
    const answer = { ID: '7', TTL: '9', succeeded: true, responses: [found(3)] };
    const { store, sent } = await open(() => [answer]);
    const session = await store.openSession();
    expect(await store.enqueue('k', '5', '', { session })).toMatchObject({ revision: 5n, previous: { key: 'k3' } });
    const success = [
      { request_range: { key: stored('k'), sort_order: 'DESCEND' } },
      { request_put: { key: stored('k5'), lease: '7' } },
    ];
    expect(sent['kv/txn']).toMatchObject([{ compare: [hasRevision('k5', '0')], success }]);
    answer.succeeded = false;
    await expect(store.enqueue('k', '5', '')).rejects.toMatchObject({ code: 'conflict' });
    await session.close();
    expect(sent['lease/revoke']).toEqual([{ ID: '7' }]);
  });

  it("has outcome `unknown` when it exceeds etcd's space quota", async () => {
    const { store } = await open((path) => [path === 'kv/txn' ? { code: 8, message: 'database space exceeded' } : {}]);
    await expect(store.put('k', '')).rejects.toMatchObject({ outcome: 'unknown', cause: { code: 'store-full' } });
  });
});

it('`previous` returns the newest entry before a revision, or null for revision 1', async () => {
  const { store, sent } = await open(() => [{ kvs: [pair(3)] }]);
  expect(await store.previous('k', 1n)).toBeNull();
  expect(await store.previous('k', 5n)).toMatchObject({ key: 'k3' });
  expect(sent['kv/range']!.at(-1)).toMatchObject({ max_mod_revision: '4', sort_target: 'MOD', sort_order: 'DESCEND' });
});

it('a listing stops at its limit even if etcd has more entries', async () => {
  const { store } = await open(() => [{ kvs: [pair(3)], more: true }]);
  expect((await store.list('k', { limit: 3 })).entries).toHaveLength(3);
});
