import { describe, expect, it } from 'vitest';
import { ClosedError, InvalidOptionError, OverloadedError, TimeoutError } from 'quorate/core';
import { ConsistentHashing, NoNodeError, RoundRobin, type Lease } from 'quorate/balancer';
import {
  ConnectionLimits,
  HealthGate,
  hedged,
  PriorityLevels,
  RequestScheduler,
  RetryBudget,
  retrying,
  type ConnectionLimitsOptions,
} from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';

const NODES = ['a', 'b', 'c'];

function createLimits(nodes: readonly string[], options: Partial<ConnectionLimitsOptions> = {}): ConnectionLimits {
  const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock: new VirtualClock(), ...options });
  for (const node of nodes) limits.add(node);
  return limits;
}

/** The state of a queued request after microtasks have run: its node, its error, or 'waits'. */
async function outcome(waiting: Promise<Lease>): Promise<unknown> {
  let state: unknown = 'waits';
  waiting.then(
    ({ node }) => (state = node),
    (error: unknown) => (state = error),
  );
  await new VirtualClock().run(0);
  return state;
}

describe('ConnectionLimits with waiting requests and unhealthy nodes', () => {
  it('serves a queued request before a new request when inner nodes recover', async () => {
    const gate = new HealthGate(new RoundRobin());
    const limits = new ConnectionLimits(gate, { maxPerNode: 1, clock: new VirtualClock() });
    for (const node of ['a', 'b', 'c']) limits.add(node);
    gate.setHealthy('b', false);
    gate.setHealthy('c', false);
    limits.pick();
    const first = limits.acquire();
    gate.setHealthy('b', true);
    gate.setHealthy('c', true);
    const second = limits.acquire();
    expect([await outcome(first), await outcome(second)]).toEqual(['b', 'c']);
  });

  it('gives a free slot to the first queued request that can use it', async () => {
    class Picky extends ConsistentHashing<string> {
      override pick(context: string): Lease {
        if (context === 'never') throw new OverloadedError('what it asks for', 0);
        return super.pick(context);
      }
    }
    const limits = new ConnectionLimits(new Picky([], { key: (key) => key }), {
      maxPerNode: 1,
      clock: new VirtualClock(),
    });
    limits.add('a');
    const { done } = limits.pick('x');
    const [never, other] = [limits.acquire('never'), limits.acquire('x')];
    done();
    expect([await outcome(never), await outcome(other)]).toEqual(['waits', 'a']);
  });

  it('gives no slot to an aborted request whose abort listener has not run yet', async () => {
    const limits = createLimits(['a']);
    const { done } = limits.pick();
    const controller = new AbortController();
    controller.signal.addEventListener('abort', () => done()); // runs before the queue's listener
    const [gone, next] = [limits.acquire(undefined, { signal: controller.signal }), limits.acquire()];
    const reason = new Error('enough');
    controller.abort(reason);
    expect([await outcome(gone), await outcome(next)]).toEqual([reason, 'a']);
    expect(limits.inFlight('a')).toBe(1);
  });

  it('rejects queued and new requests after close, but lets open leases finish', async () => {
    const limits = createLimits(['a']);
    const { done } = limits.pick();
    const waiting = limits.acquire();
    await limits.close();
    await limits.close();
    expect(await outcome(waiting)).toBeInstanceOf(ClosedError);
    expect(await outcome(limits.acquire())).toBeInstanceOf(ClosedError);
    done();
    expect(limits.inFlight('a')).toBe(0);
  });

  it('rejects a new request when the queue is full of requests of equal priority', async () => {
    const limits = createLimits(['a'], { maxQueued: 2 });
    limits.pick();
    const waiting = [limits.acquire(), limits.acquire()];
    expect(await outcome(limits.acquire())).toMatchObject({ code: 'overloaded', outcome: 'failed' });
    expect(await Promise.all(waiting.map(outcome))).toEqual(['waits', 'waits']);
  });

  it('enforces the limit when an inner PriorityLevels is in panic mode', () => {
    const levels = new PriorityLevels({ make: () => new RoundRobin(), priorityOf: () => 0 });
    const limits = new ConnectionLimits(levels, { maxPerNode: 1, clock: new VirtualClock() });
    for (const node of NODES) limits.add(node);
    const leases = NODES.map(() => limits.pick());
    expect(leases.map(({ node }) => node).sort()).toEqual(NODES);
    expect(() => limits.pick()).toThrow(OverloadedError);
    leases[0]!.done();
    expect(limits.pick().node).toBe(leases[0]!.node);
  });
});

describe('RequestScheduler with waiting requests', () => {
  it('fills free slots before shedding queued requests', async () => {
    const clock = new VirtualClock();
    const scheduler = new RequestScheduler({ maxConcurrent: 1, targetDelayMs: 10, intervalMs: 20, clock });
    const done = await scheduler.acquire();
    const next = scheduler.acquire();
    await clock.run(50);
    const last = scheduler.acquire(); // detects that `next` has waited too long
    last.catch(() => {});
    await clock.run(50);
    done();
    (await next)();
    await expect(last).rejects.toThrow(OverloadedError);
    expect(scheduler.underWay).toBe(0);
  });

  it('rejects queued and new requests after close', async () => {
    const scheduler = new RequestScheduler({ maxConcurrent: 1, clock: new VirtualClock() });
    const done = await scheduler.acquire();
    const waiting = scheduler.acquire();
    await scheduler.close();
    await expect(waiting).rejects.toThrow(ClosedError);
    await expect(scheduler.acquire()).rejects.toThrow(ClosedError);
    done();
    done();
    expect(scheduler.underWay).toBe(0);
  });
});

describe('retrying when another attempt is not possible', () => {
  it("rejects with the attempt's error when no node is left for a retry", async () => {
    const unknown = new TimeoutError('the request', 1000);
    const balancer = new RoundRobin(['a']);
    const send = (): never => {
      balancer.remove('a');
      throw unknown;
    };
    const options = { budget: new RetryBudget({ now: () => 0 }), idempotent: true };
    await expect(retrying(balancer, undefined, send, options)).rejects.toBe(unknown);
  });

  it('skips the backoff when the caller has already aborted', async () => {
    const clock = new VirtualClock();
    const controller = new AbortController();
    const budget = new RetryBudget({ now: () => 0 });
    const onRetry = (): void => controller.abort(new Error('enough'));
    const options = { budget, clock, backoffMs: 1000, random: () => 0.9, signal: controller.signal, onRetry };
    const ended = retrying(
      new RoundRobin(NODES),
      undefined,
      () => Promise.reject(new ClosedError('the connection')),
      options,
    );
    await expect(ended).rejects.toThrow('enough'); // without advancing the clock
  });

  it('does not retry after an InvalidOptionError', async () => {
    const nodes: string[] = [];
    const send = (node: string): never => {
      nodes.push(node);
      throw new InvalidOptionError('path', '', 'a path');
    };
    const options = { budget: new RetryBudget({ now: () => 0 }) };
    await expect(retrying(new RoundRobin(NODES), undefined, send, options)).rejects.toThrow(InvalidOptionError);
    expect(nodes).toEqual(['a']);
  });
});

describe('signals, delays and budget of hedged', () => {
  it('does not abort the winning attempt, whose response body may still be read', async () => {
    const clock = new VirtualClock();
    const budget = new RetryBudget({ now: () => clock.now() });
    const signals: AbortSignal[] = [];
    const send = (_: string, { signal }: { signal: AbortSignal }): Promise<string> => {
      signals.push(signal);
      return new Promise((resolve) => void clock.after(150, () => resolve('answer')));
    };
    const options = { idempotent: true, budget, delayMs: 100, clock } as const;
    const answer = hedged(new RoundRobin(NODES), undefined, send, options);
    await clock.run(1000);
    expect(await answer).toBe('answer');
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]);
  });

  it('does not hedge a request while it is still waiting in the queue', async () => {
    const clock = new VirtualClock();
    const budget = new RetryBudget({ now: () => clock.now() });
    const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
    limits.add('a');
    const { done } = limits.pick();
    const options = { idempotent: true, budget, delayMs: 100, clock } as const;
    const answer = hedged(limits, undefined, (node) => node, options);
    await clock.run(200);
    expect(limits.queued).toBe(1);
    done();
    await clock.run(0);
    expect(await answer).toBe('a');
    expect([limits.queued, limits.inFlight('a'), budget.balance]).toEqual([0, 0, 100]);
  });

  it('rejects instead of throwing synchronously when the signal is already aborted', async () => {
    const reason = new Error('enough');
    const options = {
      idempotent: true,
      budget: new RetryBudget(),
      delayMs: 10,
      signal: AbortSignal.abort(reason),
    } as const;
    await expect(hedged(new RoundRobin(NODES), undefined, () => 1, options)).rejects.toBe(reason);
  });

  it('neither hedges nor spends budget when there is only one node', async () => {
    const clock = new VirtualClock();
    const budget = new RetryBudget({ now: () => 0 });
    const nodes: string[] = [];
    const send = (node: string): Promise<string> => {
      nodes.push(node);
      return new Promise((resolve) => void clock.after(500, () => resolve(node)));
    };
    const answer = hedged(new RoundRobin(['a']), undefined, send, { idempotent: true, budget, delayMs: 100, clock });
    await clock.run(1000);
    expect(await answer).toBe('a');
    expect([nodes, budget.balance]).toEqual([['a'], 100]);
  });

  it('spends one unit of the retry budget per hedge', async () => {
    const clock = new VirtualClock();
    const budget = new RetryBudget({ now: () => 0, ratio: 0 });
    const send = (node: string): Promise<string> =>
      new Promise((resolve) => void clock.after(node === 'a' ? 500 : 1, () => resolve(node)));
    const answer = hedged(new RoundRobin(['a', 'b']), undefined, send, {
      idempotent: true,
      budget,
      delayMs: 100,
      clock,
    });
    await clock.run(1000);
    expect([await answer, budget.balance]).toEqual(['b', 99]);
  });

  it('spends no retry budget when there are no nodes', async () => {
    const budget = new RetryBudget({ now: () => 0 });
    const answer = hedged(new RoundRobin(), undefined, () => 1, { idempotent: true, budget, delayMs: 100 });
    await expect(answer).rejects.toThrow(NoNodeError);
    expect(budget.balance).toBe(100);
  });
});
