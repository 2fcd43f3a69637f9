import { describe, expect, it } from 'vitest';
import { InvalidOptionError, OverloadedError, QuorateError } from 'quorate/core';
import { RoundRobin } from 'quorate/balancer';
import { hedged, OutlierEjection, RetryBudget, retrying, type HedgeOptions } from 'quorate/balancer/layers';
import { RequestError } from 'quorate/host';
import { VirtualClock } from 'quorate/testing';

const NODES = ['a', 'b', 'c'];

/** Fails every request with `error`. Returns the ejected nodes and the number of attempts of the last request. */
async function failAllWith(how: 'retrying' | 'hedged', error: Error): Promise<{ ejected: string[]; attempts: number }> {
  const ejected: string[] = [];
  const clock = new VirtualClock();
  const balancer = new OutlierEjection(new RoundRobin(), {
    maxEjected: 1,
    now: () => clock.now(),
    onEjection: (node) => ejected.push(node),
  });
  for (const node of NODES) balancer.add(node);
  const budget = new RetryBudget({ now: () => 0, minPerSecond: 1000 });
  let attempts = 0;
  const send = (): never => {
    attempts++;
    throw error;
  };
  const request: typeof hedged = { retrying, hedged }[how];
  for (let i = 0; i < 20; i++) {
    attempts = 0;
    const options = { budget, clock, idempotent: true, ...(how === 'hedged' && { delayMs: 100 }) } as HedgeOptions;
    await expect(request(balancer, undefined, send, options)).rejects.toBe(error);
  }
  return { ejected, attempts };
}

describe.each(['retrying', 'hedged'] as const)('%s', (how) => {
  it.each([
    ['a client-side limit', new OverloadedError('pending requests', 2)],
    ['a request that is too large', new QuorateError('too-large', 'the request does not fit into a message')],
    ['a value that cannot be encoded', new QuorateError('not-encodable', 'body.f is a function')],
    ['running out of local file descriptors', Object.assign(new Error('too many open files'), { code: 'EMFILE' })],
    ['an invalid option', new InvalidOptionError('timeoutMs', -1, 'a number')],
  ])('does not eject nodes for %s', async (_, error) => {
    expect((await failAllWith(how, error)).ejected).toEqual([]);
  });

  it('ejects a node that reports itself as overloaded', async () => {
    const error = new RequestError('overloaded', 'the node has enough to do', { outcome: 'failed' });
    expect((await failAllWith(how, error)).ejected).toContain('a');
  });

  it('does not try other nodes with a value that cannot be encoded', async () => {
    expect((await failAllWith(how, new QuorateError('not-encodable', 'body.f is a function'))).attempts).toBe(1);
  });
});
