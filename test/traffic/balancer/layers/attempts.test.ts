import { describe, expect, it, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { hedged, OutlierEjection, RetryBudget, retrying } from 'quorate/balancer/layers';
import { OverloadedError } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { ABORTED, AttemptNodes, withContext } from '../../../../src/traffic/balancer/layers/attempts.js';
import { Hedge } from '../../../../src/traffic/balancer/layers/hedge.js';

const failure = new Error('reset');
const repeating = { backoffMs: 0, maxBackoffMs: 0, mayRepeat: () => true };
const newRules = () => ({ budget: new RetryBudget({ now: () => 0 }), maxAttempts: 3, clock: new VirtualClock() });

describe('the attempts of a request', () => {
  it('take a function as their context', () => {
    const call = [() => 'context', () => 'send'];
    expect(withContext(call)).toEqual(call);
  });

  it('do not credit a server with an answer after the caller gave up', async () => {
    const caller = new AbortController();
    const done = vi.fn();
    const balancer = Object.assign(new RoundRobin(), { pick: () => ({ node: 'a', done }) });
    const nodes = new AttemptNodes(balancer, undefined, { ...newRules(), signal: caller.signal });
    await nodes.run({ ...repeating, send: () => caller.abort() });
    expect(done.mock.calls).toEqual([[ABORTED]]);
  });

  it.each([
    [70.5, 71],
    [0, 1],
  ])('with %d ms left wait in a queue for %i ms', async (deadline, timeoutMs) => {
    const acquire = vi.fn(async () => ({ node: 'a', done() {} }));
    await new AttemptNodes(Object.assign(new RoundRobin(), { acquire }), undefined, {
      ...newRules(),
      deadline,
    }).acquireNext();
    expect(acquire).toHaveBeenCalledWith(undefined, { timeoutMs });
  });

  it('end with the last error when the queue for the next round is full', async () => {
    const acquire = vi
      .fn(async () => ({ node: 'a', done() {} }))
      .mockRejectedValueOnce(new OverloadedError('the queue', 1));
    const nodes = new AttemptNodes(Object.assign(new RoundRobin(), { acquire }), undefined, newRules());
    await expect(nodes.run({ ...repeating, send() {}, onNoneLeft() {} }, { error: failure })).rejects.toBe(failure);
  });

  it('bring back an ejected server that is listed behind one that is down', () => {
    const balancer = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1, now: () => 0 });
    for (const node of 'abc') balancer.add(node);
    balancer.setAvailable('b', false);
    balancer.pickNode('c')!.done({ failed: true });
    expect(new AttemptNodes(balancer, undefined, newRules()).tryOther(new Set('a'))?.node).toBe('c');
  });
});

describe('attempts that overlap', () => {
  it.each([
    [true, 'aba'],
    [false, 'ab'],
  ])('with mayRepeatThere %s go to %s', async (mayReturn, expected) => {
    const send = vi.fn((_node: string) => Promise.reject(failure));
    const nodes = new AttemptNodes(new RoundRobin(['a', 'b']), undefined, newRules());
    const hedge = new Hedge(nodes, {
      send,
      delayMs: 10,
      maxAttempts: 3,
      mayRepeat: () => true,
      mayRepeatThere: () => mayReturn,
    });
    await expect(hedge.run()).rejects.toBe(failure);
    expect(send.mock.calls.map(([node]) => node).join('')).toBe(expected);
  });

  it.each([true, false])('end at a final error only if it is an answer: %s', async (isAnswer) => {
    const rules = { ...newRules(), isAnswer: () => isAnswer };
    const send = (node: string) =>
      node === 'a' ? new Promise((resolve) => rules.clock.after(50, () => resolve('slow'))) : Promise.reject(failure);
    const nodes = new AttemptNodes(new RoundRobin(['a', 'b']), undefined, rules);
    const ended = new Hedge(nodes, { send, delayMs: 10, maxAttempts: 2, mayRepeat: () => false })
      .run()
      .catch((error: unknown) => error);
    await rules.clock.run(50);
    expect(await ended).toBe(isAnswer ? failure : 'slow');
  });
});

describe.each([
  ['retrying', retrying, {}],
  ['hedged', hedged, { delayMs: 10 }],
])('%s', (_, request, options) => {
  it('does not send again when the balancer throws after the answer', async () => {
    const mistake = new Error('a mistake of the balancer');
    const done = (): never => {
      throw mistake;
    };
    const [balancer, send] = [Object.assign(new RoundRobin(), { pick: () => ({ node: 'a', done }) }), vi.fn()];
    await expect((request as typeof retrying)(balancer, send, { idempotent: true, ...options })).rejects.toBe(mistake);
    expect(send).toHaveBeenCalledOnce();
  });
});
