import { describe, expect, it, vi } from 'vitest';
import { unlessAborted } from '../../../src/core/waiting/index.ts';
import {
  createStore,
  Election,
  Mutex,
  NodeNumbers,
  Registry,
  Settings,
  Tasks,
  type CoordinationStore,
  type StoreOptions,
} from '../../../src/entries/coordination.ts';
import { QuorateError, type ReportOptions } from '../../../src/entries/core.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { Owners } from './owners.ts';

/** Creates an `onError` callback that records error codes. */
function errorRecorder(): { readonly codes: string[]; readonly onError: (error: unknown) => void } {
  const codes: string[] = [];
  return { codes, onError: (error) => void codes.push((error as QuorateError).code) };
}

async function readAll(source: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of source);
}

type Use = (store: CoordinationStore, options: ReportOptions) => unknown;

const ttlMs = 15_000;
const holders = Object.entries<Use>({
  'a session': (store, options) => store.openSession({ ttlMs, ...options }),
  'a lock': (store, options) => new Mutex(store, 'a', options).lock(),
  'a leader': (store, options) => new Election(store, 'a', options).campaign(),
  'a number': (store, options) => new NodeNumbers(store, 'a', options).take(),
  'a registration': (store, options) => new Registry(store, options).register('api', { address: 'a:1' }),
  'a worker': (store, options) => void new Tasks(store, 'a', options).work(() => {}),
});
const watches = Object.entries<Use>({
  'a watch': (store, options) => void readAll(store.watch('', options)),
  'a watch of a service': (store, options) => void readAll(new Registry(store, options).endpoints('api')),
  'a watch of settings': (store, options) => void readAll(new Settings(store, 'a', { initial: 1, ...options }).watch()),
  'a watch of an election': (store, options) => void readAll(new Election(store, 'a', options).observe()),
});

async function runOutage(
  use: Use,
  ms: number,
  storeOptions: StoreOptions,
  recipeOptions: ReportOptions = {},
): Promise<Owners> {
  const owners = new Owners(storeOptions);
  const { store, cut, mend } = owners.openCuttable();
  await use(store, recipeOptions);
  await owners.run(100);
  cut();
  await owners.clock.run(ms);
  mend();
  await owners.clock.run(2000);
  return owners;
}

describe('an outage', () => {
  it.each(holders)("is reported to the store's `onError`, followed by one `session-lost`: %s", async (_, use) => {
    const { codes, onError } = errorRecorder();
    await runOutage(use, 16_000, { onError });
    expect(codes[0]).toBe('unavailable');
    expect(codes.filter((code) => code === 'session-lost')).toHaveLength(1);
  });

  it.each([...holders, ...watches])(
    "is reported only to the caller's own `onError` if there is one: %s",
    async (_, use) => {
      const [ofStore, own] = [errorRecorder(), errorRecorder()];
      await runOutage(use, 16_000, { onError: ofStore.onError }, { onError: own.onError });
      expect([ofStore.codes, own.codes[0]]).toEqual([[], 'unavailable']);
    },
  );

  it.each([...holders, ...watches])('is not reported when it is short: %s', async (_, use) => {
    const { codes, onError } = errorRecorder();
    await runOutage(use, 2000, { onError });
    expect(codes).toEqual([]);
  });

  it.each(watches)('is reported again each minute: %s', async (_, use) => {
    const { codes, onError } = errorRecorder();
    await runOutage(use, 130_000, { onError });
    expect(codes).toEqual(['unavailable', 'unavailable', 'unavailable']);
  });

  it('emits one warning per error code, not per lock, if there is no `onError`', async () => {
    const warnings = catchWarnings();
    const lockTwo: Use = (store) => Promise.all(['a', 'b'].map((name) => new Mutex(store, name).lock()));
    await runOutage(lockTwo, 16_000, { onError: undefined });
    expect(warnings.map(({ code }) => code)).toEqual(['unavailable', 'session-lost']);
    expect(warnings[1]!.message).toContain('it is cut off');
  });

  it('is not reported to a lock that was released', async () => {
    const [ofStore, own] = [errorRecorder(), errorRecorder()];
    await runOutage(
      (store, options) => new Mutex(store, 'a', options).run(() => {}),
      16_000,
      { onError: ofStore.onError },
      { onError: own.onError },
    );
    expect([ofStore.codes.at(-1), own.codes]).toEqual(['session-lost', []]);
  });

  it.each([holders[0]!, watches[0]!])('makes clients retry with jitter: %s', async (_, use) => {
    const owners = new Owners();
    const times: number[] = [];
    let isCut = false;
    const reach = async <Result>(call: () => Promise<Result>): Promise<Result> => {
      if (!isCut) return call();
      if (owners.clock.now() > 6000) times.push(owners.clock.now());
      throw new QuorateError('unavailable', 'it is cut off');
    };
    const gaps: (() => void)[] = [];
    const subscribe = async (_prefix: string, _push: unknown, gap: () => void) => (gaps.push(gap), () => {});
    for (let count = 0; count < 10; count++) await use(owners.openIntercepted(reach, subscribe), {});
    await owners.clock.run(1);
    isCut = true;
    for (const gap of gaps) gap();
    await owners.clock.run(10_000);
    expect(times.length).toBeGreaterThan(30);
    expect(new Set(times).size).toBe(times.length);
  });
});

it('closing a store gracefully reports no errors', async () => {
  const { codes, onError } = errorRecorder();
  const owners = new Owners({ onError });
  const store = owners.open();
  for (const [, use] of holders.slice(0, -1)) await use(store, {});
  const tasks = new Tasks(store, 'a');
  await tasks.add('a', 1);
  const working = tasks.work(({ signal }) => unlessAborted(new Promise(() => {}), signal));
  const ended = owners.rejection(working);
  await owners.run(100);
  await store.close();
  expect(await ended).toMatchObject({ code: 'closed' });
  await owners.clock.run(60_000);
  expect(codes).toEqual([]);
});

it('a release that the store keeps rejecting is reported and retried until it succeeds', async () => {
  const { codes, onError } = errorRecorder();
  const owners = new Owners({ onError });
  const engine = owners.client();
  const refuse = (): Promise<never> => Promise.reject(new QuorateError('unauthorized', 'no permission'));
  const store = owners.open({ delete: (...args) => (owners.clock.now() < 10_000 ? refuse() : engine.delete(...args)) });
  const mutex = new Mutex(store, 'a');
  await owners.settled((await mutex.lock()).release());
  expect([codes, await mutex.holder()]).toEqual([['unauthorized'], null]);
});

it('a registration reports `not-found` each time its key is deleted', async () => {
  const { codes, onError } = errorRecorder();
  const owners = new Owners({ onError });
  const store = owners.open();
  await new Registry(store).register('api', { address: 'a:1' });
  for (let times = 0; times < 2; times++) {
    await store.delete((await store.list('')).entries[0]!.key);
    await owners.clock.run(ttlMs + 100);
  }
  expect(codes).toEqual(['not-found', 'not-found']);
});

it('a non-function `onError` is refused at once', () => {
  expect(() => createStore(new Owners().client(), { onError: 5 as never })).toThrow('onError is 5');
});

describe('task error reporting', () => {
  const bug = new TypeError('rows is undefined');
  const fail = (): never => {
    throw bug;
  };

  it("passes the handler's error to `onError` for each attempt, and flags the last attempt", async () => {
    const [owners, onError] = [new Owners(), vi.fn()];
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 2, onError });
    await tasks.add('a', 1);
    void tasks.work(fail);
    await owners.run(5000, 100);
    expect(onError.mock.calls).toEqual([
      [bug, { id: 'a', attempt: 1, isGivenUp: false }],
      [bug, { id: 'a', attempt: 2, isGivenUp: true }],
    ]);
  });

  it("emits warnings with the error's stack when there is no `onError`", async () => {
    const [owners, warnings] = [new Owners({ onError: undefined }), catchWarnings()];
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 3 });
    await tasks.add('a', 1);
    void tasks.work(fail);
    await owners.run(5000, 100);
    expect(warnings).toMatchObject([
      { message: expect.stringContaining('failed, and is run again (task: a, attempt: 1)'), detail: bug.stack },
      { message: expect.stringContaining('"jobs" was given up (task: a, attempt: 3)'), detail: bug.stack },
    ]);
  });

  it("reports a dead worker's task exactly once across the other workers", async () => {
    const [owners, onError] = [new Owners(), vi.fn()];
    const options = { maxAttempts: 1, ttlMs: 1000 };
    const { store, pause } = owners.openPausable();
    const tasks = new Tasks(store, 'jobs', options);
    await tasks.add('a', 1);
    void tasks.work(() => new Promise(() => {}));
    await owners.run(100);
    pause();
    for (let count = 0; count < 2; count++) void new Tasks(owners.open(), 'jobs', { ...options, onError }).work(fail);
    await owners.run(5000, 100);
    expect(onError.mock.calls).toMatchObject([[{ code: 'task-failed' }, { id: 'a', isGivenUp: true }]]);
  });

  it('does not report a failure while the worker is stopping', async () => {
    const [owners, onError, stop] = [new Owners(), vi.fn(), new AbortController()];
    const tasks = new Tasks(owners.open(), 'jobs', { onError });
    await tasks.add('a', 1);
    await owners.settled(tasks.work(() => (stop.abort(), fail()), { signal: stop.signal }));
    expect(onError).not.toHaveBeenCalled();
  });
});
