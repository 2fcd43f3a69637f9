import { describe, expect, it, vi } from 'vitest';
import { replaceNodes, RoundRobin } from 'quorate/balancer';
import { ConnectionLimits, hedged, OutlierEjection, RetryBudget, retrying } from 'quorate/balancer/layers';
import { OverloadedError } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { ABORTED, AttemptTracker, withContext } from '../../../src/balancer/layers/attempts.ts';
import { Hedge } from '../../../src/balancer/layers/hedge.ts';

const failure = new Error('reset');
const repeating = { backoffMs: 0, maxBackoffMs: 0, mayRetry: () => true };
const newRules = () => ({ budget: new RetryBudget({ now: () => 0 }), maxAttempts: 3, clock: new VirtualClock() });

describe('request attempts', () => {
  it('withContext accepts a function as the context', () => {
    const call = [() => 'context', () => 'send'];
    expect(withContext(call)).toEqual(call);
  });

  it('an attempt is reported as aborted if its response arrives after the caller aborts', async () => {
    const caller = new AbortController();
    const done = vi.fn();
    const balancer = Object.assign(new RoundRobin(), { pick: () => ({ node: 'a', done }) });
    const nodes = new AttemptTracker(balancer, undefined, { ...newRules(), signal: caller.signal });
    await nodes.run({ ...repeating, send: () => caller.abort() });
    expect(done.mock.calls).toEqual([[ABORTED]]);
  });

  it.each([
    [70.5, 71],
    [0, 1],
  ])('with %d ms left until the deadline, the queue timeout is %i ms', async (deadline, timeoutMs) => {
    const acquire = vi.fn(async () => ({ node: 'a', done() {} }));
    await new AttemptTracker(Object.assign(new RoundRobin(), { acquire }), undefined, {
      ...newRules(),
      deadline,
    }).acquireNext();
    expect(acquire).toHaveBeenCalledWith(undefined, { timeoutMs });
  });

  it('the last error is rethrown when the queue is full on a retry', async () => {
    const acquire = vi
      .fn(async () => ({ node: 'a', done() {} }))
      .mockRejectedValueOnce(new OverloadedError('the queue', 1));
    const nodes = new AttemptTracker(Object.assign(new RoundRobin(), { acquire }), undefined, newRules());
    await expect(nodes.run({ ...repeating, send() {}, onNoneLeft() {} }, { error: failure })).rejects.toBe(failure);
  });

  it('a retry skips an unavailable server and falls back to an ejected server', () => {
    const balancer = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1, now: () => 0 });
    for (const node of 'abc') balancer.add(node);
    balancer.setAvailable('b', false);
    balancer.pickNode('c')!.done({ failed: true });
    expect(new AttemptTracker(balancer, undefined, newRules()).tryOther(new Set('a'))?.node).toBe('c');
  });
});

describe('hedged attempts', () => {
  it.each([
    [true, 'aba'],
    [false, 'ab'],
  ])('when `mayRetrySameServer` returns %s, attempts go to the nodes %s', async (mayReturn, expected) => {
    const send = vi.fn((_node: string) => Promise.reject(failure));
    const nodes = new AttemptTracker(new RoundRobin(['a', 'b']), undefined, newRules());
    const hedge = new Hedge(nodes, {
      send,
      delayMs: 10,
      maxAttempts: 3,
      mayRetry: () => true,
      mayRetrySameServer: () => mayReturn,
    });
    await expect(hedge.run()).rejects.toBe(failure);
    expect(send.mock.calls.map(([node]) => node).join('')).toBe(expected);
  });

  it.each([true, false])(
    "a hedge's non-retryable error fails the request only if the server sent it (`isAnswer`: %s)",
    async (isAnswer) => {
      const rules = { ...newRules(), isAnswer: () => isAnswer };
      const send = (node: string) =>
        node === 'a' ? new Promise((resolve) => rules.clock.after(50, () => resolve('slow'))) : Promise.reject(failure);
      const nodes = new AttemptTracker(new RoundRobin(['a', 'b']), undefined, rules);
      const ended = new Hedge(nodes, { send, delayMs: 10, maxAttempts: 2, mayRetry: () => false })
        .run()
        .catch((error: unknown) => error);
      await rules.clock.run(50);
      expect(await ended).toBe(isAnswer ? failure : 'slow');
    },
  );
});

describe.each([
  ['retrying', retrying, {}],
  ['hedged', hedged, { delayMs: 10 }],
])('%s', (_, request, options) => {
  it("does not resend when the balancer's `done` throws after the response", async () => {
    const mistake = new Error('a mistake of the balancer');
    const done = (): never => {
      throw mistake;
    };
    const [balancer, send] = [Object.assign(new RoundRobin(), { pick: () => ({ node: 'a', done }) }), vi.fn()];
    await expect((request as typeof retrying)(balancer, send, { idempotent: true, ...options })).rejects.toBe(mistake);
    expect(send).toHaveBeenCalledOnce();
  });
});

describe('retries after unreachable servers', () => {
  /** Returns the servers that were tried. All fail, and those in `reachable` do so after connecting. */
  async function tried(nodes: string, reachable: string, options: { budget?: RetryBudget } = {}): Promise<string> {
    let order = '';
    const send = (hostname: string): never => {
      order += hostname;
      throw reachable.includes(hostname) ? failure : Object.assign(new Error('no'), { code: 'ENOTFOUND', hostname });
    };
    await expect(retrying(new RoundRobin([...nodes]), send, { idempotent: true, ...options })).rejects.toThrow();
    return order;
  }

  it('stop once every server has been tried', async () => {
    expect(await tried('abcde', '')).toHaveLength(5);
  });

  it('still count reachable servers against the default `maxAttempts`', async () => {
    expect(await tried('abcdefg', 'bcdefg')).toHaveLength(4);
  });

  it('are limited by an explicit budget', async () => {
    expect(await tried('abc', '', { budget: new RetryBudget({ ratio: 0, minPerSecond: 0 }) })).toBe('a');
  });

  it('use the default budget only if the last server was reached', () => {
    const rules = { ...newRules(), defaults: { maxAttempts: true, budget: true } };
    const tracker = new AttemptTracker(new RoundRobin([...'abcd']), undefined, rules);
    const before = rules.budget.balance;
    tracker.unreachable.add(tracker.tryUntried()!.node);
    const spent = [1, 2].map(() => {
      tracker.tryExtraAttempt(() => tracker.tryUntried());
      return before - rules.budget.balance;
    });
    expect(spent).toEqual([0, 1]);
  });
});

it('an explicit `maxAttempts` also counts unreachable servers', async () => {
  const send = vi.fn((hostname: string) =>
    Promise.reject(Object.assign(new Error('no'), { code: 'ENOTFOUND', hostname })),
  );
  await expect(retrying(new RoundRobin([...'abcde']), send, { idempotent: true, maxAttempts: 2 })).rejects.toThrow();
  expect(send).toHaveBeenCalledTimes(2);
});

it('an extra attempt that finds no server costs no retry budget', () => {
  const rules = newRules();
  const before = rules.budget.balance;
  new AttemptTracker(new RoundRobin(['a']), undefined, rules).tryExtraAttempt(() => undefined);
  expect(rules.budget.balance).toBe(before);
});

it.each([
  ['does not count against the server after a long wait in the queue', 90, false],
  ['counts against the server after a short wait in the queue', 10, true],
])("a caller's timeout %s", async (_, queuedMs, isEjected) => {
  const [clock, caller] = [new VirtualClock(), new AbortController()];
  const ejection = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1 });
  const limits = new ConnectionLimits(ejection, { maxPerNode: 1, clock });
  replaceNodes(limits, [...'ab']);
  limits.pickNode('b');
  clock.after(queuedMs, limits.pickNode('a')!.done);
  clock.after(100, () => caller.abort(new DOMException('timed out', 'TimeoutError')));
  const { signal } = caller;
  const hang = () => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  await Promise.allSettled([retrying(limits, hang, { idempotent: true, signal, clock }), clock.run(100)]);
  expect(ejection.isEjected('a')).toBe(isEjected);
});
