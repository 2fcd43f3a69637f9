import { describe, expect, it } from 'vitest';
import { CALL_DURATIONS, Traffic } from './harness.ts';

describe.each(CALL_DURATIONS)('a simulated server with calls of %i ms', (latencyMs) => {
  it.each([
    ['answers every call at half its capacity', 0.5, null, 1],
    ['answers few calls in time at four times its capacity', 4, null, 0.03],
    ['answers nothing while it hangs', 0.5, 'hangs', 0],
    ['answers nothing while it fails', 0.5, 'fails', 0],
  ] as const)('%s', async (_, load, fault, share) => {
    const traffic = new Traffic();
    const server = traffic.server({ latencyMs, workers: 4 });
    server.fault = fault;
    const [perSecond, deadlineMs] = [(load * 4000) / latencyMs, 4 * latencyMs];
    const outcomes = await traffic.offer({ perSecond, deadlineMs, durationMs: 40 * latencyMs }, server.call);
    await traffic.clock.run(deadlineMs);
    expect(outcomes.usefulShare).toBeCloseTo(share, 1);
  });
});
