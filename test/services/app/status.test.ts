import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { counter, defineState } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { saga } from '../../../src/entries/transaction.ts';
import { partsOf } from '../../../src/services/app/create-app.ts';
import { engineOf } from '../../../src/services/coordination/create-store.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';

const HEALTHY = { state: 'open', failed: null, problems: [] };
const outage = new QuorateError('unavailable', 'no route');

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'quorate-app-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

async function open() {
  const clock = new VirtualClock();
  const app = await openApp('memory:', { clock, timeoutMs: 2000, onError() {} });
  onTestFinished(async () => void (await Promise.all([app.close(), clock.run(40_000)])));
  return { app, clock };
}

it.each([
  ['memory', () => openApp('memory:')],
  ['a member in memory', () => openApp('memory:', { state: defineState({ sold: counter() }, {}) })],
  ['SQLite', () => openApp(`sqlite:${folder()}/app.db`)],
])('an app on %s is `open`, then `draining`, then `closed`', async (_, openOne) => {
  const app = await openOne();
  await app.ready();
  expect(app.status()).toEqual(HEALTHY);
  const closed = app.close();
  expect(app.status().state).toBe('draining');
  await closed;
  await app.close();
  expect(app.status()).toEqual({ ...HEALTHY, state: 'closed' });
});

it('`status()` does not start the saga coordinator', async () => {
  const { app } = await open();
  app.status();
  expect(partsOf(app)!.coordinator).toBeUndefined();
});

it('`status()` shows the failed polls of a worker and of the sagas, until they succeed', async () => {
  const { app, clock } = await open();
  const polls = [
    vi.spyOn(app.jobs.engine, 'claim').mockRejectedValue(outage),
    vi.spyOn(partsOf(app)!.engine.transactions!, 'claim').mockRejectedValue(outage),
  ];
  app.jobs.queue('mails').work(() => {});
  app.sagas.work([saga('order', () => {})]);
  await clock.run(500);
  expect(app.status().problems).toEqual(['jobs: no route', expect.stringMatching(/^sagas: .*no route$/)]);
  for (const poll of polls) poll.mockRestore();
  await clock.run(30_000);
  expect(app.status()).toEqual(HEALTHY);
});

it('`status()` shows a call that timed out, but not one that its caller aborted', async () => {
  const { app, clock } = await open();
  const list = vi.spyOn(app.streams.engine, 'list').mockReturnValue(new Promise(() => {}));
  const caller = new AbortController();
  const aborted = app.streams.streams({ signal: caller.signal }).catch(() => {});
  await clock.run(10);
  caller.abort(new QuorateError('timeout', 'the caller gave up'));
  await aborted;
  expect(app.status()).toEqual(HEALTHY);
  await Promise.all([app.streams.streams().catch(() => {}), clock.run(3000)]);
  expect(app.status().problems).toEqual([expect.stringMatching(/^streams: .*no answer/)]);
  list.mockRestore();
  await app.streams.streams();
  expect(app.status()).toEqual(HEALTHY);
});

it('`status()` names a rate limiter while its store is away', async () => {
  const { app } = await open();
  const limiter = app.rateLimiter('visits', { limit: 1, windowMs: 1000 });
  expect(app.status()).toEqual(HEALTHY);
  vi.spyOn(limiter, 'status').mockReturnValue({ ...limiter.status(), isAway: true, lastError: outage });
  expect(app.status().problems).toEqual(['the rate limiter visits: no route']);
});

it('`status()` shows that the store refuses the credentials', async () => {
  const { app } = await open();
  vi.spyOn(engineOf(app.store)!, 'get').mockRejectedValue(new QuorateError('unauthenticated', 'wrong password'));
  await expect(app.store.get('a')).rejects.toThrow();
  expect(app.status().problems).toEqual(['store: wrong password']);
});

it('any answer of the store ends its outage, even a refusal', async () => {
  const { app } = await open();
  vi.spyOn(engineOf(app.store)!, 'get').mockRejectedValue(outage);
  await expect(app.store.get('a')).rejects.toBe(outage);
  expect(app.status().problems).toEqual(['store: no route']);
  await expect(app.store.put('a', '1', { ifRevision: 7n })).rejects.toMatchObject({ code: 'conflict' });
  expect(app.status()).toEqual(HEALTHY);
});

it('`status()` shows a session that cannot be renewed', async () => {
  const { app, clock } = await open();
  const engine = engineOf(app.store)!;
  const session = await engine.openSession(9000, undefined);
  vi.spyOn(engine, 'openSession').mockResolvedValue(session);
  const renew = vi.spyOn(session, 'renew').mockRejectedValue(outage);
  await app.store.openSession({ ttlMs: 9000 });
  await clock.run(4000);
  expect(app.status().problems).toEqual(['store: no route']);
  renew.mockRestore();
  await clock.run(1000);
  expect(app.status()).toEqual(HEALTHY);
});

it('a member and a client name the missing member of their cluster, until it starts', async () => {
  const [portA, portB] = await freePorts(2);
  const url = `quorate://a=127.0.0.1:${portA},b=127.0.0.1:${portB}`;
  const options = { onError() {}, log() {} };
  await using a = await openApp(url, { ...options, id: 'a', directory: folder() });
  await using client = await openApp(url, options);
  const ready = client.ready();
  for (const app of [a, client])
    await expect.poll(() => app.status().problems).toContainEqual(expect.stringMatching(/^b: /));
  await using _ = await openApp(url, { ...options, id: 'b', directory: folder() });
  await ready;
  for (const app of [a, client]) await expect.poll(() => app.status()).toEqual(HEALTHY);
});

it('`failed` is the error that stopped the member, also after `close`', async () => {
  const app = await openApp('memory:', { state: defineState({ sold: counter() }, {}), onError() {}, timeoutMs: 100 });
  await app.ready();
  app.member!.node.on('failed', () => {});
  vi.spyOn(app.member!.journal, 'append').mockRejectedValue(new Error('the disk is gone'));
  await expect(app.store.put('a', '1')).rejects.toThrow();
  const { failed, problems } = app.status();
  expect([failed, problems[0]]).toEqual([expect.any(Error), expect.stringContaining('the disk is gone')]);
  await app.close();
  expect(app.status()).toEqual({ state: 'closed', failed, problems: [] });
});
