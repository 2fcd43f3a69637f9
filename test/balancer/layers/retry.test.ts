import { describe, expect, it } from 'vitest';
import { ClosedError, InvalidOptionError, TimeoutError } from 'quorate/core';
import {
  ConsistentHashing,
  LeastConnections,
  NoNodeError,
  RoundRobin,
  type Balancer,
  type Lease,
} from 'quorate/balancer';
import {
  ConnectionLimits,
  Layer,
  OutlierEjection,
  RetryBudget,
  retrying,
  SessionTable,
  type Attempt,
  type RetryOptions,
} from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';

const NODES = ['a', 'b', 'c'];
const failed = new ClosedError('the connection'); // outcome failed
const unknown = new TimeoutError('the request', 1000); // outcome unknown

/** A layer that records the result of each lease. */
class RecordingLayer extends Layer {
  readonly ends: string[] = [];

  constructor() {
    super(new RoundRobin());
    for (const node of NODES) this.add(node);
  }

  protected override given({ node, done }: Lease): Lease {
    return {
      node,
      done: (result) => {
        this.ends.push(`${node} ${result?.failed}`);
        done(result);
      },
    };
  }
}

/** Runs `retrying` with a scripted outcome per attempt. Returns the nodes tried, and the response or error. */
async function run(
  outcomes: readonly (Error | string)[],
  options: Partial<RetryOptions> = {},
  balancer: Balancer = new RoundRobin(NODES),
): Promise<{ nodes: string[]; answer?: unknown; error?: unknown }> {
  const nodes: string[] = [];
  const send = (node: string, { attempt }: { attempt: number }): string => {
    nodes.push(node);
    const outcome = outcomes[attempt - 1]!;
    if (typeof outcome !== 'string') throw outcome;
    return outcome;
  };
  const budget = new RetryBudget({ now: () => 0 });
  try {
    return { nodes, answer: await retrying(balancer, undefined, send, { budget, ...options }) };
  } catch (error) {
    return { nodes, error };
  }
}

describe('retrying without a budget', () => {
  /** Counts the attempts of a request to `balancer` after 100 failed requests to `failing`. */
  async function attemptsLeft(balancer: Balancer, failing: Balancer): Promise<number> {
    const clock = new VirtualClock();
    let attempts = 0;
    const send = (): never => {
      attempts++;
      throw failed;
    };
    for (let i = 0; i < 100; i++) await retrying(failing, send, { clock }).catch(() => {});
    attempts = 0;
    await retrying(balancer, send, { clock }).catch(() => {});
    return attempts;
  }

  it('shares one default budget among all requests to the same balancer', async () => {
    const balancer = new RoundRobin(NODES);
    expect(await attemptsLeft(balancer, balancer)).toBe(1);
    expect(await attemptsLeft(new RoundRobin(NODES), balancer)).toBe(3);
  });
});

describe('retrying', () => {
  it('makes only one attempt if it succeeds', async () => {
    expect(await run(['yes'])).toEqual({ nodes: ['a'], answer: 'yes' });
  });

  it('retries a definite failure on a different node each time', async () => {
    expect(await run([failed, failed, 'yes'])).toEqual({ nodes: ['a', 'b', 'c'], answer: 'yes' });
    const hashing = new ConsistentHashing(NODES, { key: () => 'k' }) as unknown as Balancer;
    const { nodes } = await run([failed, failed, 'yes'], {}, hashing);
    expect([...nodes].sort()).toEqual(NODES);
  });

  it('rejects with the last error after `maxAttempts`', async () => {
    const last = new ClosedError('the last one');
    expect(await run([failed, failed, last])).toEqual({ nodes: NODES, error: last });
    expect((await run([failed, failed], { maxAttempts: 1 })).nodes).toEqual(['a']);
  });

  it('retries an unknown outcome only with `idempotent` or when `wasNotDone` returns true', async () => {
    expect(await run([unknown, 'yes'])).toEqual({ nodes: ['a'], error: unknown });
    expect(await run([new Error('anything'), 'yes'])).toMatchObject({ nodes: ['a'] });
    expect(await run([unknown, 'yes'], { idempotent: true })).toMatchObject({ answer: 'yes' });
    const refused = Object.assign(new Error('connect'), { code: 'ECONNREFUSED' });
    expect(await run([refused, 'yes'], { wasNotDone: (error) => error === refused })).toMatchObject({ answer: 'yes' });
  });

  it('does not retry when `isRetryable` returns false', async () => {
    const { nodes } = await run([failed, 'yes'], { isRetryable: () => false });
    expect(nodes).toEqual(['a']);
  });

  it('retries on the same node when it is the only node', async () => {
    expect(await run([failed, 'yes'], {}, new RoundRobin(['a']))).toEqual({ nodes: ['a', 'a'], answer: 'yes' });
  });

  it('falls back to an ejected node when all other nodes fail', async () => {
    const ejection = new OutlierEjection(new RoundRobin());
    for (const node of ['a', 'b']) ejection.add(node);
    let healthyNode = '';
    const ask = (): Promise<string> =>
      retrying(
        ejection,
        async (node) => {
          if (node !== healthyNode) throw new Error('down');
          return node;
        },
        { idempotent: true, budget: new RetryBudget() },
      );
    for (let i = 0; i < 10; i++) await ask().catch(() => {});
    for (healthyNode of ['a', 'b']) expect(await ask()).toBe(healthyNode);
  });

  it('rejects with NoNodeError when there are no nodes', async () => {
    expect((await run([], {}, new RoundRobin([]))).error).toBeInstanceOf(NoNodeError);
  });

  it('stops retrying when the shared budget is exhausted', async () => {
    const budget = new RetryBudget({ now: () => 0, minPerSecond: 0, ratio: 0.5 });
    const attempts = [];
    for (let i = 0; i < 20; i++) attempts.push((await run([failed, failed, failed], { budget })).nodes.length);
    expect(attempts.reduce((a, b) => a + b)).toBe(20 + 10);
  });

  it('reports the result of each attempt to the balancer, in order', async () => {
    const balancer = new RecordingLayer();
    await run([failed, 'yes'], {}, balancer);
    expect(balancer.ends).toEqual(['a true', 'b false']);
  });

  it('releases the lease of every attempt', async () => {
    const balancer = new LeastConnections(NODES);
    await run([failed, failed, failed], {}, balancer);
    await run(['yes'], {}, balancer);
    const picks = Array.from({ length: 3 }, () => balancer.pick().node);
    expect(picks.sort()).toEqual(NODES);
  });

  it('backs off exponentially with jitter, up to `maxBackoffMs`', async () => {
    const clock = new VirtualClock();
    const times: number[] = [];
    const budget = new RetryBudget({ now: () => clock.now() });
    const send = (): never => {
      times.push(clock.now());
      throw failed;
    };
    const options = { budget, clock, maxAttempts: 5, backoffMs: 100, maxBackoffMs: 300, random: () => 0.5 };
    const ended = retrying(new RoundRobin(NODES), undefined, send, options).catch(() => {});
    await clock.run(10_000);
    await ended;
    expect(times).toEqual([0, 75, 225, 450, 675]);
  });

  it('rejects with the abort reason without recording a failure for the node', async () => {
    const balancer = new RecordingLayer();
    const controller = new AbortController();
    const reason = new Error('enough');
    const budget = new RetryBudget({ now: () => 0 });
    const send = (_: string, { signal }: { signal: AbortSignal }): Promise<never> =>
      new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => reject(failed));
      });
    const ended = retrying(balancer, undefined, send, { budget, signal: controller.signal });
    for (let turn = 0; turn < 10; turn++) await Promise.resolve();
    controller.abort(reason);
    await expect(ended).rejects.toBe(reason);
    expect(balancer.ends).toEqual(['a false']);
    await expect(retrying(balancer, undefined, send, { budget, signal: controller.signal })).rejects.toBe(reason);
    expect(balancer.ends).toHaveLength(1);
  });

  it.each([
    ['records a node failure when the caller times out during the first attempt', 1, 'a true'],
    ['records no node failure when the caller times out during a retry', 2, 'b false'],
  ])('%s', async (_, hanging, end) => {
    const balancer = new RecordingLayer();
    const controller = new AbortController();
    const budget = new RetryBudget({ now: () => 0 });
    const send = async (_node: string, { attempt, signal }: Attempt): Promise<never> => {
      if (attempt === hanging) await new Promise((resolve) => signal.addEventListener('abort', resolve));
      throw failed;
    };
    const ended = retrying(balancer, undefined, send, { budget, signal: controller.signal });
    for (let turn = 0; turn < 20; turn++) await Promise.resolve();
    controller.abort(new DOMException('too late', 'TimeoutError')); // as AbortSignal.timeout does
    await expect(ended).rejects.toThrow('too late');
    expect(balancer.ends.at(-1)).toBe(end);
  });

  it('rejects with the abort reason when aborted during a backoff', async () => {
    const clock = new VirtualClock();
    const controller = new AbortController();
    const budget = new RetryBudget({ now: () => 0 });
    const options = { budget, clock, backoffMs: 1000, random: () => 0.9, signal: controller.signal };
    const ended = retrying(new RoundRobin(NODES), undefined, () => Promise.reject(failed), options);
    ended.catch(() => {});
    await clock.run(100);
    controller.abort(new Error('enough'));
    await expect(ended).rejects.toThrow('enough');
  });

  it('waits in the ConnectionLimits queue when all nodes are full', async () => {
    const clock = new VirtualClock();
    const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
    limits.add('a');
    const { done } = limits.pick();
    const ended = run(['yes'], {}, limits);
    await clock.run(100);
    expect(limits.queued).toBe(1);
    done();
    expect(await ended).toEqual({ nodes: ['a'], answer: 'yes' });
    expect(limits.inFlight('a')).toBe(0);
  });

  it('releases the slot of a request that is aborted just as it leaves the queue', async () => {
    const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock: new VirtualClock() });
    limits.add('a');
    const { done } = limits.pick();
    const controller = new AbortController();
    const ended = run(['yes'], { signal: controller.signal }, limits);
    for (let turn = 0; turn < 10; turn++) await Promise.resolve();
    done();
    controller.abort(new Error('enough'));
    expect(await ended).toMatchObject({ nodes: [], error: { message: 'enough' } });
    expect(limits.inFlight('a')).toBe(0);
  });

  it('retries on the same node when the session is pinned to that node', async () => {
    const table = new SessionTable<void>(new RoundRobin(), { key: () => 'ann', whenUnavailable: 'refuse' });
    for (const node of NODES) table.add(node);
    expect(await run([failed, 'yes'], {}, table)).toEqual({ nodes: ['a', 'a'], answer: 'yes' });
  });

  it.each([
    ['maxAttempts', 0],
    ['backoffMs', -1],
    ['maxBackoffMs', NaN],
  ])('refuses %s of %d', async (option, value) => {
    expect((await run(['yes'], { [option]: value })).error).toBeInstanceOf(InvalidOptionError);
  });
});
