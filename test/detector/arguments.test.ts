import { describe, expect, it } from 'vitest';
import { InvalidOptionError } from '../../src/core/errors.ts';
import { detectors } from './all-detectors.ts';

describe.each(['Bertier', 'TwoWindow', 'NormalPhi'])('%s', (name) => {
  const create = () => detectors[name]!(1000);

  it('rejects a time that decreases, is not finite or is a bigint', () => {
    const detector = create();
    detector.heartbeat(1000);
    for (const at of [999, NaN, Infinity, 2000n] as number[]) {
      expect(() => detector.heartbeat(at)).toThrow(InvalidOptionError);
      expect(() => detector.expectFrom(at)).toThrow(InvalidOptionError);
    }
  });

  it('`isSuspect` accepts a time shortly before the last heartbeat, but rejects a time from a different clock', () => {
    const detector = create();
    detector.heartbeat(1.7e12);
    expect(detector.isSuspect(1.7e12 - 1)).toBe(false);
    expect(() => detector.isSuspect(1000)).toThrow(InvalidOptionError);
  });

  it('rejects a state with a surplus or missing number', () => {
    const state = create().state();
    for (const invalid of [[...state, 0], state.map((value, index) => (index === 2 ? null : value))])
      expect(() => create().restore(invalid as number[])).toThrow(InvalidOptionError);
  });

  it('gives the same deadlines when restored before each heartbeat', () => {
    const kept = create();
    let state = kept.state();
    for (let i = 0; i < 20; i++) {
      const restored = create();
      restored.restore(state);
      for (const detector of [kept, restored]) detector.heartbeat(1000 * i + ((37 * i) % 200));
      expect(restored.deadline()).toBe(kept.deadline());
      state = restored.state();
    }
  });
});
