import { describe, expect, it } from 'vitest';
import { runHeartbeats } from './heartbeat-simulation.ts';

describe('heartbeats in simulation', () => {
  it('the trace is identical for the same seed, and differs for another seed', () => {
    expect(runHeartbeats(7).trace).toBe(runHeartbeats(7).trace);
    expect(runHeartbeats(7).trace).not.toBe(runHeartbeats(8).trace);
  });
});
