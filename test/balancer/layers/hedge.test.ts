import { describe, expect, it } from 'vitest';
import { InvalidOptionError } from 'quorate/core';
import { LeastConnections, NoNodeError, RoundRobin, type Lease } from 'quorate/balancer';
import {
  ConnectionLimits,
  hedged,
  OutlierEjection,
  RetryBudget,
  SessionTable,
  type HedgeOptions,
} from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';
import { AttemptTracker } from '../../../src/balancer/layers/attempts.ts';
import { Hedge } from '../../../src/balancer/layers/hedge.ts';

const NODES = ['a', 'b', 'c'];

/**
 * Runs hedged requests whose attempts succeed or fail after a virtual delay, and logs when attempts start and abort.
 */
class HedgeFixture {
  readonly clock = new VirtualClock();
  readonly balancer = new LeastConnections(NODES);
  readonly log: string[] = [];
  readonly budget = new RetryBudget({ now: () => this.clock.now() });

  request(
    plan: Readonly<Record<string, readonly ['answers' | 'fails', number]>>,
    options: Partial<HedgeOptions> = {},
  ): Promise<string> {
    const record = (what: string): void => void this.log.push(`${this.clock.now()} ${what}`);
    return hedged(
      this.balancer,
      undefined,
      (node, { signal }) =>
        new Promise<string>((resolve, reject) => {
          record(`begin ${node}`);
          const [how, ms] = plan[node]!;
          const cancel = this.clock.after(ms, () => {
            if (how === 'answers') resolve(node);
            else reject(new Error(`${node} failed`));
          });
          signal.addEventListener('abort', () => {
            cancel();
            record(`abort ${node}`);
            reject(new Error('aborted'));
          });
        }),
      { idempotent: true, budget: this.budget, delayMs: 100, clock: this.clock, ...options },
    );
  }

  /** Whether no node has a request. */
  idle(): boolean {
    const picks = Array.from({ length: 3 }, () => this.balancer.pick());
    for (const { done } of picks) done();
    return new Set(picks.map(({ node }) => node)).size === 3;
  }
}

describe('hedged', () => {
  it('makes only one attempt if the response arrives within the delay', async () => {
    const hedging = new HedgeFixture();
    const answer = hedging.request({ a: ['answers', 99] });
    await hedging.clock.run(1000);
    expect(await answer).toBe('a');
    expect(hedging.log).toEqual(['0 begin a']);
    expect(hedging.idle()).toBe(true);
  });

  it('starts a second attempt after the delay, uses the first response and aborts the loser', async () => {
    const hedging = new HedgeFixture();
    const answer = hedging.request({ a: ['answers', 5000], b: ['answers', 10] });
    await hedging.clock.run(1000);
    expect(await answer).toBe('b');
    expect(hedging.log).toEqual(['0 begin a', '100 begin b', '110 abort a']);
    expect(hedging.idle()).toBe(true);
  });

  it("uses the original attempt's response if it arrives before the hedge's", async () => {
    const hedging = new HedgeFixture();
    const answer = hedging.request({ a: ['answers', 150], b: ['answers', 500] });
    await hedging.clock.run(1000);
    expect(await answer).toBe('a');
    expect(hedging.log).toContain('150 abort b');
  });

  it('starts the next attempt immediately on failure, and rejects with the last error', async () => {
    const hedging = new HedgeFixture();
    const answer = hedging.request({ a: ['fails', 20], b: ['fails', 30], c: ['answers', 1] });
    answer.catch(() => {});
    await hedging.clock.run(1000);
    await expect(answer).rejects.toThrow('b failed');
    expect(hedging.log).toEqual(['0 begin a', '20 begin b']);
    expect(hedging.idle()).toBe(true);
  });

  it('waits for an attempt in flight after another attempt fails', async () => {
    const hedging = new HedgeFixture();
    const answer = hedging.request({ a: ['answers', 500], b: ['fails', 10] });
    await hedging.clock.run(1000);
    expect(await answer).toBe('a');
  });

  it('starts up to `maxAttempts` attempts, `delayMs` apart', async () => {
    const hedging = new HedgeFixture();
    const slow = ['answers', 900] as const;
    const answer = hedging.request({ a: slow, b: slow, c: slow }, { maxAttempts: 3 });
    await hedging.clock.run(2000);
    expect(await answer).toBe('a');
    expect(hedging.log.slice(0, 3)).toEqual(['0 begin a', '100 begin b', '200 begin c']);
  });

  it('does not hedge when the retry budget is exhausted', async () => {
    const hedging = new HedgeFixture();
    const budget = new RetryBudget({ now: () => 0, minPerSecond: 0, ratio: 0 });
    const answer = hedging.request({ a: ['answers', 500], b: ['answers', 1] }, { budget });
    await hedging.clock.run(1000);
    expect(await answer).toBe('a');
  });

  it('aborts all attempts and rejects with the reason when the caller aborts', async () => {
    const hedging = new HedgeFixture();
    const controller = new AbortController();
    const slow = ['answers', 5000] as const;
    const answer = hedging.request({ a: slow, b: slow }, { signal: controller.signal });
    answer.catch(() => {});
    await hedging.clock.run(200);
    controller.abort(new Error('enough'));
    await expect(answer).rejects.toThrow('enough');
    expect(hedging.log.filter((line) => line.includes('abort'))).toEqual(['200 abort a', '200 abort b']);
    await hedging.clock.run(10_000);
    expect(hedging.log).toHaveLength(4);
    expect(hedging.idle()).toBe(true);
  });

  /** Creates a table in which Ann's session is on node a, and node b is idle. */
  const tableWithSession = (whenUnavailable: 'another' | 'refuse'): SessionTable<string> => {
    const table = new SessionTable<string>(new LeastConnections(), { key: (user) => user, whenUnavailable });
    for (const node of ['a', 'b']) table.add(node);
    table.pick('ann').done();
    return table;
  };

  it.each([
    ['returns the response of the first attempt', 'answers', 'a'],
    ['rejects with the error of the first attempt', 'fails', 'a failed'],
  ])('%s when the session is pinned to its node', async (_, how, end) => {
    const clock = new VirtualClock();
    const send = (node: string): Promise<string> =>
      new Promise((resolve, reject) => {
        clock.after(150, () => (how === 'answers' ? resolve(node) : reject(new Error(`${node} failed`))));
      });
    const options = { idempotent: true, budget: new RetryBudget({ now: () => 0 }), delayMs: 100, clock } as const;
    const answer = hedged(tableWithSession('refuse'), 'ann', send, options).catch((error: Error) => error.message);
    await clock.run(1000);
    expect(await answer).toBe(end);
  });

  it('skips the hedge when a custom balancer throws an unexpected error', async () => {
    class ThrowingBalancer extends RoundRobin {
      picks = 0;

      override pick(): Lease {
        if (this.picks++ > 0) throw new TypeError('no');
        return super.pick();
      }
    }
    const clock = new VirtualClock();
    const send = (node: string): Promise<string> =>
      new Promise((resolve) => void clock.after(150, () => resolve(node)));
    const options = { idempotent: true, budget: new RetryBudget({ now: () => 0 }), delayMs: 100, clock } as const;
    const answer = hedged(new ThrowingBalancer(NODES), undefined, send, options);
    await clock.run(1000);
    expect(await answer).toBe('a');
  });

  it.each([
    ['a', 150, 500, 'a'],
    ['b', 500, 20, 'b'],
    ['the original node on a tie', 150, 50, 'a'],
  ])('binds the session to the node that responds first: %s', async (_, aMs, bMs, winner) => {
    const clock = new VirtualClock();
    const table = tableWithSession('another');
    const send = (node: string): Promise<string> =>
      new Promise((resolve) => void clock.after(node === 'a' ? aMs : bMs, () => resolve(node)));
    const options = { idempotent: true, budget: new RetryBudget({ now: () => 0 }), delayMs: 100, clock } as const;
    const answer = hedged(table, 'ann', send, options);
    await clock.run(110);
    expect(table.nodeOf('ann')).toBe('a'); // unchanged while the hedge is in flight
    await clock.run(1000);
    expect([await answer, table.nodeOf('ann')]).toEqual([winner, winner]);
  });

  it('releases the slot of a request that is aborted just as it leaves the queue', async () => {
    const clock = new VirtualClock();
    const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
    limits.add('a');
    const { done } = limits.pick();
    const controller = new AbortController();
    const options = {
      idempotent: true,
      budget: new RetryBudget(),
      delayMs: 100,
      clock,
      signal: controller.signal,
    } as const;
    const sent: string[] = [];
    const answer = hedged(limits, undefined, (node) => sent.push(node), options);
    answer.catch(() => {});
    await clock.run(10);
    done();
    controller.abort(new Error('enough'));
    await expect(answer).rejects.toThrow('enough');
    expect([sent, limits.inFlight('a')]).toEqual([[], 0]);
  });

  it('does not count an aborted attempt as a success for its node', async () => {
    const clock = new VirtualClock();
    const balancer = new OutlierEjection(new RoundRobin(), { now: () => clock.now() });
    for (const node of NODES) balancer.add(node);
    const send = (node: string): Promise<string> =>
      new Promise((resolve) => void clock.after(node === 'a' ? 5000 : 1, () => resolve(node)));
    const options = { idempotent: true, budget: new RetryBudget({ now: () => 0 }), delayMs: 100, clock } as const;
    const answer = hedged(balancer, undefined, send, options);
    await clock.run(9000);
    expect(await answer).toBe('b');
    expect(balancer.status().map(({ requests }) => requests)).toEqual([0, 1, 0]);
  });

  it("records a failure only for the first attempt's node when the caller times out", async () => {
    const clock = new VirtualClock();
    const balancer = new OutlierEjection(new RoundRobin(), { now: () => clock.now() });
    for (const node of NODES) balancer.add(node);
    const controller = new AbortController();
    const hang = (_: string, { signal }: { signal: AbortSignal }): Promise<never> =>
      new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))));
    const budget = new RetryBudget({ now: () => 0 });
    const options = { idempotent: true, budget, delayMs: 100, clock, signal: controller.signal } as const;
    const answer = hedged(balancer, undefined, hang, options);
    answer.catch(() => {});
    await clock.run(150);
    controller.abort(new DOMException('too late', 'TimeoutError')); // as AbortSignal.timeout does
    await expect(answer).rejects.toThrow('too late');
    await clock.run(0);
    expect(balancer.status().map(({ requests, failures }) => [requests, failures])).toEqual([
      [1, 1],
      [0, 0],
      [0, 0],
    ]);
  });

  it('rejects when there are no nodes, or when `delayMs` is invalid', async () => {
    const options = { idempotent: true, budget: new RetryBudget(), delayMs: 10, maxAttempts: 1 } as const;
    await expect(hedged(new RoundRobin([]), undefined, () => 1, options)).rejects.toThrow(NoNodeError);
    const wrong = { ...options, delayMs: NaN };
    await expect(hedged(new RoundRobin([]), undefined, () => 1, wrong)).rejects.toThrow(InvalidOptionError);
  });
});

describe('hedged with outlier ejection', () => {
  it('sends no hedge to an ejected server', async () => {
    const clock = new VirtualClock();
    const balancer = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1, now: () => 0 });
    for (const node of 'ab') balancer.add(node);
    balancer.pickNode('a')!.done({ failed: true });
    const send = (node: string) => new Promise((resolve) => clock.after(node === 'a' ? 1 : 100, () => resolve(node)));
    const result = hedged(balancer, send, { idempotent: true, delayMs: 50, clock });
    await clock.run(200);
    expect(await result).toBe('b');
  });

  it('retries on an ejected server if the error rules out the same server', async () => {
    const balancer = new OutlierEjection<void>(new RoundRobin(), { consecutiveFailures: 1, now: () => 0 });
    for (const node of 'ab') balancer.add(node);
    balancer.pickNode('a')!.done({ failed: true });
    const send = (node: string) => (node === 'a' ? node : Promise.reject(new Error('status 503')));
    const rules = { budget: new RetryBudget(), maxAttempts: 2, clock: new VirtualClock() };
    const plan = { send, delayMs: 50, maxAttempts: 2, mayRetry: () => true, mayRetrySameServer: () => false };
    expect(await new Hedge<void, string>(new AttemptTracker<void>(balancer, undefined, rules), plan).run()).toBe('a');
  });

  it('retries on an ejected server when the only other server fails', async () => {
    const balancer = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1, now: () => 0 });
    for (const node of 'ab') balancer.add(node);
    balancer.pickNode('a')!.done({ failed: true });
    const send = (node: string) => (node === 'a' ? node : Promise.reject(new Error('status 503')));
    expect(await hedged(balancer, send, { idempotent: true, delayMs: 50, clock: new VirtualClock() })).toBe('a');
  });
});
