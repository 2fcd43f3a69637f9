import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { hedged, retrying } from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';

it('`retrying` cancels the body of a returned 503 before the next attempt', async () => {
  const failed = new Response('busy', { status: 503 });
  const send = (node: string) => (node === 'a' ? failed : { wasCancelled: failed.bodyUsed });
  expect(await retrying(new RoundRobin(['a', 'b']), send, { idempotent: true })).toEqual({ wasCancelled: true });
});

describe('`hedged` with two running attempts', () => {
  it.each([
    ['before', 150],
    ['after', 250],
  ])('cancels the body of a 503 that is returned %s the successful answer', async (_, failsAtMs) => {
    const clock = new VirtualClock();
    const failed = new Response('busy', { status: 503 });
    const send = (node: string) =>
      new Promise<Response>((resolve) => {
        if (node === 'a') clock.after(failsAtMs, () => resolve(failed));
        else clock.after(100, () => resolve(new Response('ok')));
      });
    const answer = hedged(new RoundRobin(['a', 'b']), send, { idempotent: true, delayMs: 100, clock });
    await clock.run(300);
    await answer;
    expect(failed.bodyUsed).toBe(true);
  });
});
