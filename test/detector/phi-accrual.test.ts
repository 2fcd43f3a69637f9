import { describe, expect, it } from 'vitest';
import { LogisticPhi } from '../../src/detector/phi-accrual.ts';

describe('a phi accrual detector', () => {
  it('has no suspicion and no deadline before the first heartbeat', () => {
    const detector = new LogisticPhi();
    expect([detector.suspicion(1e6), detector.deadline()]).toEqual([0, Infinity]);
  });

  it('reaches its threshold at the deadline, with an acceptable pause', () => {
    const detector = new LogisticPhi({ acceptablePauseMs: 3000 });
    detector.heartbeat(0);
    expect(detector.suspicion(detector.deadline())).toBeCloseTo(8);
    expect(detector.isSuspect(detector.deadline())).toBe(true);
  });

  it('ignores an infinite sequence number', () => {
    const detector = new LogisticPhi();
    detector.heartbeat(0, Infinity);
    expect(detector.deadline()).toBe(Infinity);
  });

  it('adapts to a longer heartbeat interval after four consecutive long intervals', () => {
    const detector = new LogisticPhi();
    const suspects = [0, 8000, 16_000, 24_000, 32_000].map((at) => {
      detector.heartbeat(at);
      return detector.isSuspect(at + 8000);
    });
    expect(suspects).toEqual([true, true, true, true, false]);
  });

  it('saves its state in the format of 0.4.0', () => {
    const detector = new LogisticPhi({ windowSize: 3 });
    detector.expectFrom(10);
    const sums = [750, 500, 250_000, 500, 250_000];
    expect(detector.state()).toEqual([10, -Infinity, -1, 2, 2, ...sums, expect.closeTo(5.23), 750, 1250, 0]);
  });
});
