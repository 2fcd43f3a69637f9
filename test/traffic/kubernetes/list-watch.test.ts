import { describe, expect, it } from 'vitest';
import { isBackgroundSignal } from '../../../src/core/waiting/index.ts';
import { kubernetesEndpoints } from '../../../src/entries/kubernetes.ts';
import { nextTurn } from '../../support/next-turn.ts';
import { follow } from './endpoints-fixture.ts';
import { page } from './list-watch-fixtures.ts';
import { MockApi, refused, reset, slice, type Reply, type RecordedApiRequest } from './mock-api.ts';

const ONE = [slice('a', ['10.0.0.1'])];
const TWO = [slice('b', ['10.0.0.2'])];
const errorLine = (code: number): string => `${JSON.stringify({ type: 'ERROR', object: { kind: 'Status', code } })}\n`;
const toWatches = (reply: Reply) => (request: RecordedApiRequest) => (request.isWatch ? reply : undefined);
const delaysOf = (requests: readonly RecordedApiRequest[]): number[] =>
  requests.slice(1).map(({ at }, n) => at - requests[n]!.at);

describe('a list request', () => {
  it("selects the Service's slices, and its resourceVersion starts the watch", async () => {
    const item = { ...ONE[0], metadata: { name: 'a', resourceVersion: '3' } };
    const { api } = await follow([item], { namespace: 'other' });
    const labelSelector = 'kubernetes.io/service-name=stock';
    expect(api.requests[0]!.path).toMatch(/^\/apis\/discovery.k8s.io\/v1\/namespaces\/other\/endpointslices\?/);
    expect(api.requests.map(({ query }) => query)).toEqual([
      { labelSelector, limit: '100' },
      { labelSelector, watch: '1', resourceVersion: '10', allowWatchBookmarks: 'true', timeoutSeconds: '600' },
    ]);
  });

  it('yields servers only after all pages have arrived, including empty pages', async () => {
    const pages: Record<string, Reply> = { first: page(ONE, 'x'), x: page(null, 'y'), y: page(TWO, '') };
    const { lists } = await follow([], {}, ({ isWatch, query }) =>
      isWatch ? undefined : pages[query['continue'] ?? 'first'],
    );
    expect(lists.map((list) => list.length)).toEqual([2]);
  });

  it('sends the selector and the limit for every page', async () => {
    const replies = [page(ONE, 'x'), page(null, 'y'), page(TWO, '')];
    const { api } = await follow([], {}, () => replies.shift());
    const first = { labelSelector: 'kubernetes.io/service-name=stock', limit: '100' };
    expect(api.requests.slice(0, 3).map(({ query }) => query)).toEqual([
      first,
      { ...first, continue: 'x' },
      { ...first, continue: 'y' },
    ]);
  });

  it('starts over and discards earlier pages when its continue token expires', async () => {
    const replies = [page(ONE, 'x'), { status: 410 }];
    const { api, clock, lists } = await follow(TWO, {}, () => replies.shift());
    await clock.run(800);
    expect(lists).toEqual([[{ node: '10.0.0.2:80', weight: 1 }]]);
    expect(api.requests[2]!.query).not.toHaveProperty('continue');
  });

  it.each([
    ['no items', { metadata: { resourceVersion: '1' } }],
    ['no version', { items: [] }],
    ['an item without a name', { metadata: { resourceVersion: '1' }, items: [null] }],
    [
      'endpoints that are not a list',
      { metadata: { resourceVersion: '1' }, items: [slice('a', [], { endpoints: 1 })] },
    ],
  ])('reports a response with %s as malformed instead of treating it as empty', async (_, body) => {
    const { lists, codes } = await follow([], {}, () => ({ body }));
    expect([lists, codes()]).toEqual([[], ['malformed']]);
  });
});

describe('a watch', () => {
  it('adds, changes and removes servers', async () => {
    const { api, lists } = await follow(ONE);
    await api.emit('ADDED', slice('b', ['10.0.0.2']));
    await api.emit('MODIFIED', slice('a', ['10.0.0.3']));
    await api.emit('DELETED', slice('b', ['10.0.0.2']));
    expect(lists.map((list) => list.map(({ node }) => node[7]).join(''))).toEqual(['1', '12', '23', '3']);
  });

  it('yields nothing for bookmarks, and for changes that leave the servers as they are', async () => {
    const { api, lists } = await follow(ONE);
    await api.emit('BOOKMARK');
    await api.emit('ADDED', slice('b', ['10.0.0.1']));
    expect(lists).toHaveLength(1);
  });

  it('reads events that are split anywhere, even within a character', async () => {
    const { api, errors } = await follow(ONE);
    const lines = `${api.line('BOOKMARK')}\n${api.line('ADDED', slice('b', ['zwölf']))}`;
    for (const byte of Buffer.from(lines)) {
      api.watch.write(Uint8Array.of(byte));
      await nextTurn();
    }
    expect(errors).toMatchObject([{ message: expect.stringContaining('address "zwölf"') }]);
  });

  it('applies `maxAnswerBytes` to each line, not to the whole stream', async () => {
    const { api, nodes, errors } = await follow(ONE);
    const full = (line: string): string => `${line.trim().padEnd(100_000)}\n`;
    api.watch.write(full(api.line('BOOKMARK')) + full(api.line('ADDED', TWO[0])));
    await nextTurn();
    expect([nodes()!.length, errors]).toEqual([2, []]);
  });

  it.each(['BOOKMARK', 'ADDED', 'MODIFIED', 'DELETED'])(
    'resumes without an error from the version of its last event (%s)',
    async (type) => {
      const { api, clock, errors } = await follow(ONE);
      await api.emit(type, TWO[0]);
      await clock.run(600_000);
      api.watch.end();
      await clock.run(800);
      expect([api.calls, errors]).toEqual([['list', 'watch 10', 'watch 11'], []]);
    },
  );

  it('lasts between one and two times watchMs, so that clients do not renew together', async () => {
    const { api } = await follow(ONE, { watchMs: 60_000, random: () => 0.25 });
    expect(api.requests[1]!.query['timeoutSeconds']).toBe('75');
  });

  it('resumes from its version after an outage, reports the errors and keeps the servers', async () => {
    const { api, clock, lists, codes } = await follow(ONE);
    await api.emit('BOOKMARK');
    const replies = [refused(), { status: 429 }];
    api.answer = () => replies.shift();
    api.watch.destroy(reset());
    await clock.run(10_000);
    expect(api.calls).toEqual(['list', 'watch 10', 'watch 11', 'watch 11', 'watch 11']);
    expect([lists.length, codes()]).toEqual([1, ['connection-lost', 'unreachable', 'rate-limited']]);
  });

  it.each([
    ['an ERROR 500', errorLine(500), 'unavailable'],
    ['an ERROR without a code', '{"type":"ERROR"}\n', 'unavailable'],
    ['a line that is not JSON', '<html>\n', 'malformed'],
    ['an event without a version', '{"type":"DELETED","object":{"metadata":{"name":"a"}}}\n', 'malformed'],
    ['an unknown type', '{"type":"MOVED","object":{"metadata":{"resourceVersion":"99"}}}\n', 'malformed'],
    ['a line past the limit', ' '.repeat(100_001), 'too-large'],
  ])('reports %s, closes and relists', async (_, line, code) => {
    const { api, clock, lists, codes } = await follow(ONE);
    await api.emit('BOOKMARK');
    api.watch.write(line);
    await clock.run(800);
    expect(api.watches[0]!.destroyed).toBe(true);
    expect([lists.length, codes(), api.calls.slice(2)]).toEqual([1, [code], ['list', 'watch 11']]);
  });

  it('does not skip an event that was cut off', async () => {
    const { api, clock, nodes } = await follow(ONE);
    await api.emit('BOOKMARK');
    api.items = TWO;
    api.watch.end(api.line('MODIFIED', TWO[0]).slice(0, -20));
    await clock.run(800);
    expect(nodes()).toEqual(['10.0.0.2:80']);
  });

  it('survives a token rotation', async () => {
    const { api, clock, nodes, errors } = await follow(ONE);
    await api.emit('BOOKMARK');
    await clock.run(600_000);
    api.token = (wasRefused) => (wasRefused ? 'the-second-token' : 'the-first-token');
    api.answer = ({ token }) => (token === 'the-first-token' ? { status: 401 } : undefined);
    api.watch.end();
    await clock.run(800);
    await api.emit('ADDED', TWO[0]);
    expect([nodes()!.length, errors]).toEqual([2, []]);
  });
});

describe('an expired resourceVersion', () => {
  async function expire(reply: Reply) {
    const bench = await follow(ONE);
    await bench.api.emit('BOOKMARK');
    await bench.clock.run(600_000);
    Object.assign(bench.api, { items: TWO, version: 50 });
    bench.api.answer = ({ query }) => (query['resourceVersion'] === '11' ? reply : undefined);
    bench.api.watch.end();
    await bench.clock.run(1600);
    return bench;
  }

  it.each([
    ['in an ERROR event', { body: errorLine(410) }],
    ['as the HTTP status', { status: 410 }],
  ])('triggers a relist without an error when the 410 arrives %s', async (_, reply) => {
    const { api, lists, errors } = await expire(reply);
    expect(api.calls.slice(2)).toEqual(['watch 11', 'list', 'watch 50']);
    expect([lists.map((list) => list.map(({ node }) => node)), errors]).toEqual([
      [['10.0.0.1:80'], ['10.0.0.2:80']],
      [],
    ]);
  });

  it('keeps the current servers while the relist fails', async () => {
    const { api, clock, lists, codes } = await follow(ONE);
    await api.emit('BOOKMARK');
    api.answer = () => ({ status: 503 });
    api.watch.write(errorLine(410));
    await clock.run(3000);
    expect([lists.length, api.calls.slice(2), codes().at(-1)]).toEqual([1, ['list', 'list'], 'unavailable']);
  });
});

describe('a silent watch', () => {
  it('times out 10 s after the server should have ended it', async () => {
    const { api, clock, codes } = await follow(ONE);
    await api.emit('BOOKMARK');
    await clock.run(609_999);
    expect(api.watch.destroyed).toBe(false);
    await clock.run(801);
    expect([codes(), api.watches.map(({ destroyed }) => destroyed)]).toEqual([['timeout'], [true, false]]);
  });

  it('times out after the request timeout if the server never accepts it', async () => {
    const { api, clock, codes } = await follow(ONE, {}, toWatches('silence'));
    await clock.run(10_000);
    expect([codes(), api.requests[1]!.signal.aborted]).toEqual([['timeout'], true]);
  });

  it.each([
    ['the server ends', (api: MockApi) => api.watch.end()],
    ['a proxy cuts', (api: MockApi) => api.watch.destroy(reset())],
  ])('is followed by a fresh list request when %s the watch', async (_, end) => {
    const { api, clock, nodes } = await follow(ONE);
    Object.assign(api, { items: TWO, version: 4 });
    await clock.run(600_000);
    end(api);
    await clock.run(800);
    expect([nodes(), api.calls.slice(2)]).toEqual([['10.0.0.2:80'], ['list', 'watch 4']]);
  });
});

describe('the backoff', () => {
  const bookmark = new MockApi().line('BOOKMARK');

  it.each<[string, Reply]>([
    ['cannot connect', refused()],
    ['are forbidden', { status: 403 }],
    ['end at once', { body: '' }],
    ['end after one event', { body: bookmark }],
    ['expire at once', { body: errorLine(410) }],
  ])('doubles up to 30 s while watches %s, and each failure is reported', async (_, reply) => {
    const { api, clock, errors } = await follow(ONE, {}, toWatches(reply));
    await clock.run(120_000);
    const watches = api.requests.filter(({ isWatch }) => isWatch);
    expect(delaysOf(watches)).toEqual([800, 1600, 3200, 6400, 12_800, 25_600, 30_000, 30_000]);
    expect(errors).toHaveLength(watches.length);
  });

  it('resets after a long-lived watch', async () => {
    const { api, clock } = await follow(ONE, {}, refused);
    await clock.run(100_000);
    api.answer = () => undefined;
    await clock.run(60_000);
    api.watch.destroy(reset());
    await clock.run(800);
    expect(api.watches).toHaveLength(2);
  });

  it.each([
    ['20', 20_800],
    ['86400', 300_800],
  ])('honours Retry-After: %s, capped at five minutes', async (retryAfter, ms) => {
    const { api, clock } = await follow(ONE, {}, () => ({ status: 429, retryAfter }));
    await clock.run(ms);
    expect(delaysOf(api.requests)).toEqual([ms]);
  });

  it('is followed by a fresh list request when the watch is refused with 403', async () => {
    const { api, clock, nodes } = await follow(ONE, {}, toWatches({ status: 403 }));
    api.items = TWO;
    await clock.run(800);
    expect(nodes()).toEqual(['10.0.0.2:80']);
  });
});

describe('an endpoint source', () => {
  it('sends nothing before it is read', async () => {
    const api = new MockApi();
    kubernetesEndpoints(api.client(), { service: 'stock' });
    await api.clock.run(1000);
    expect(api.requests).toEqual([]);
  });

  it('keeps the process alive only during its first request', async () => {
    const { api, clock } = await follow(ONE);
    api.watch.end();
    await clock.run(800);
    expect(api.requests.map(({ signal }) => isBackgroundSignal(signal))).toEqual([false, true, true, true]);
  });

  describe.each<[string, MockApi['answer']]>([
    ['lists', () => 'silence'],
    ['watches', () => undefined],
    ['pauses', (request) => (request.isWatch ? { body: errorLine(500) } : undefined)],
  ])('while it %s', (_, answer) => {
    it.each(['source', 'client'] as const)('ends when the %s is closed, and leaks no timer or watch', async (which) => {
      const bench = await follow(ONE, {}, answer);
      const { api, clock, errors } = bench;
      const before = [api.requests.length, errors.length];
      await bench[which].close();
      await bench.ended;
      await nextTurn();
      expect(clock.timers).toBe(0);
      expect(api.watches.filter(({ destroyed }) => !destroyed)).toEqual([]);
      expect([api.requests.length, errors.length]).toEqual(before);
    });
  });

  it('rejects with the reason of its signal, and ends its watch', async () => {
    const [controller, reason] = [new AbortController(), new Error('given up')];
    const { api, ended } = await follow(ONE, { signal: controller.signal });
    controller.abort(reason);
    await expect(ended).rejects.toBe(reason);
    expect(api.watch.destroyed).toBe(true);
  });

  it('sends nothing if its signal is already aborted', async () => {
    const [api, reason] = [new MockApi(), new Error('given up')];
    const source = kubernetesEndpoints(api.client(), { service: 'stock', signal: AbortSignal.abort(reason) });
    await expect(source.next()).rejects.toBe(reason);
    expect(api.requests).toEqual([]);
  });

  it('ends immediately if its client is already closed', async () => {
    const client = new MockApi().client();
    await client.close();
    expect(await kubernetesEndpoints(client, { service: 'stock' }).next()).toEqual({ done: true, value: undefined });
  });
});

it('a `backoffMs` above 30 s is not capped', async () => {
  const { api, clock } = await follow(ONE, { backoffMs: 45_000 }, refused);
  await clock.run(100_000);
  expect(delaysOf(api.requests)).toEqual([45_000, 45_000]);
});

it.each([
  [1999, ['connection-lost']],
  [2000, []],
])('with `watchMs: 4000`, a watch that the server ends after %i ms reports the errors %j', async (ms, reported) => {
  const { api, clock, codes } = await follow(ONE, { watchMs: 4000 });
  await clock.run(ms);
  api.watch.end();
  await nextTurn();
  expect(codes()).toEqual(reported);
});

it('a list with an empty resourceVersion is reported as malformed and starts no watch', async () => {
  const { api, codes } = await follow([], {}, () => ({ body: { items: [], metadata: { resourceVersion: '' } } }));
  expect([api.calls, codes()]).toEqual([['list'], ['malformed']]);
});
