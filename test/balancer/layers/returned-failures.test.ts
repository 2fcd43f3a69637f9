import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { replaceNodes, RoundRobin, type Balancer } from 'quorate/balancer';
import { hedged, OutlierEjection, retrying, type Send } from 'quorate/balancer/layers';

function ejecting(): OutlierEjection {
  const balancer = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1 });
  replaceNodes(balancer, [...'ab']);
  return balancer;
}

const answer = (status: number): Response => new Response('body', { status });

it.each([
  ['an error', new Error('failed'), true],
  ['an error of another realm', runInNewContext('new Error()') as Error, true],
  ['an abort', new DOMException('aborted', 'AbortError'), false],
  ['a 503', answer(503), true],
  ['a 404', answer(404), false],
  ['null', null, false],
])('`done` judges %s by whether the server is at fault', (_, value, counts) => {
  const balancer = ejecting();
  balancer.pick().done(value as never);
  expect(balancer.isEjected('a')).toBe(counts);
});

describe.each<[string, (balancer: Balancer, send: Send<unknown>) => Promise<unknown>]>([
  ['retrying', (balancer, send) => retrying(balancer, send, { idempotent: true, maxAttempts: 2 })],
  ['hedged', (balancer, send) => hedged(balancer, send, { idempotent: true, delayMs: 60_000 })],
])('%s', (_, run) => {
  it.each([
    ['an error', () => new Error('failed'), true],
    ['a 503', () => answer(503), true],
    ['a 429', () => answer(429), false],
  ])('tries another server after `send` returns %s', async (_name, failure, counts) => {
    const balancer = ejecting();
    expect(await run(balancer, (node) => (node === 'a' ? failure() : node))).toBe('b');
    expect(balancer.isEjected('a')).toBe(counts);
  });

  it('returns a 404 at once, and does not count it', async () => {
    const balancer = ejecting();
    expect(await run(balancer, (node) => answer(node === 'a' ? 404 : 200))).toMatchObject({ status: 404 });
    expect(balancer.isEjected('a')).toBe(false);
  });

  it('returns the last failed response unread, and cancels the body of the earlier one', async () => {
    const responses = [answer(502), answer(503)];
    expect(await run(ejecting(), (_node, { attempt }) => responses[attempt - 1])).toBe(responses[1]);
    expect(responses.map(({ bodyUsed }) => bodyUsed)).toEqual([true, false]);
  });
});

it('`retrying` does not repeat a request that is not idempotent after a returned 503', async () => {
  expect(await retrying(ejecting(), (node) => answer(node === 'a' ? 503 : 200))).toMatchObject({ status: 503 });
});
