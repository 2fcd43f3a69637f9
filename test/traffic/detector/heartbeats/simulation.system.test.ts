import { describe, expect, it } from 'vitest';
import { runHeartbeats } from './heartbeat-simulation.js';

describe('heartbeats in simulation', () => {
  it('does the same for the same seed, and something else for another', () => {
    expect(runHeartbeats(7).trace).toBe(runHeartbeats(7).trace);
    expect(runHeartbeats(7).trace).not.toBe(runHeartbeats(8).trace);
  });
});
