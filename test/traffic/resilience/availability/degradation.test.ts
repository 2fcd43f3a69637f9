import { describe, expect, it } from 'vitest';
import { Degradation } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

function setUp(): { clock: VirtualClock; degradation: Degradation; levels: number[] } {
  const clock = new VirtualClock();
  const levels: number[] = [];
  const degradation = new Degradation({
    levels: [0.7, 0.9],
    features: { recommendations: { offFrom: 1, fallback: () => [] }, search: { offFrom: 2 } },
    onLevelChange: (level) => levels.push(level),
    clock,
  });
  return { clock, degradation, levels };
}

describe('Degradation', () => {
  it('raises the level immediately under load, and lowers it one step per `calmMs`', () => {
    const { clock, degradation, levels } = setUp();
    for (const load of [0.5, 0.95, 0.1, 0.8, 0.1]) degradation.report(load);
    expect(degradation.status()).toEqual({ level: 2, isFixed: false, off: ['recommendations', 'search'] });
    for (let second = 0; second < 25; second++) {
      clock.advance(1000);
      degradation.report(0.1);
    }
    expect(levels).toEqual([2, 1, 0]);
  });

  it('waits a full `calmMs` again before lowering the level a second time', () => {
    const { clock, degradation } = setUp();
    degradation.report(0.95);
    const levels = [0, 10_000, 9999, 1].map((ms) => {
      clock.advance(ms);
      degradation.report(0.1);
      return degradation.status().level;
    });
    expect(levels).toEqual([2, 1, 1, 0]);
  });

  it('does not lower the level while load spikes keep recurring', () => {
    const { clock, degradation, levels } = setUp();
    for (let second = 0; second < 100; second++) {
      degradation.report(second % 5 === 0 ? 0.75 : 0.1);
      clock.advance(1000);
    }
    expect(levels).toEqual([1]);
  });

  it('runs enabled features, and uses the fallback or rejects for disabled features', async () => {
    const { degradation } = setUp();
    const [first, second] = [{ key: 'recommendations' }, { key: 'search' }];
    expect(await degradation.run(() => [1], first)).toEqual([1]);
    degradation.setLevel(2);
    expect(await degradation.run(() => [1], first)).toEqual([]);
    await expect(degradation.run(() => 1, second)).rejects.toMatchObject({
      code: 'switched-off',
      message: 'search is switched off',
    });
  });

  it('lets setFeature() override the level, and setLevel() override the load', () => {
    const { degradation } = setUp();
    degradation.setFeature('search', false);
    degradation.setLevel(1);
    degradation.report(1);
    expect(degradation.status()).toEqual({ level: 1, isFixed: true, off: ['recommendations', 'search'] });
    degradation.setFeature('recommendations', true);
    degradation.setFeature('search', null);
    expect(degradation.status().off).toEqual([]);
    degradation.setLevel(null);
    degradation.report(1);
    expect(degradation.status()).toEqual({ level: 2, isFixed: false, off: ['search'] });
  });

  it('rejects invalid options and unknown features', async () => {
    const { degradation } = setUp();
    expect(() => new Degradation({ levels: [0.9, 0.7], features: {} })).toThrow('levels[1] is 0.7');
    expect(() => new Degradation({ levels: [1], features: { a: { offFrom: 2 } } })).toThrow('offFrom of a is 2');
    expect(() => degradation.report(NaN)).toThrow('load is NaN');
    await expect(degradation.run(() => 1)).rejects.toThrow('key is ""; it must be one of: recommendations, search');
  });
});

it('setLevel() resets the `calmMs` timer', () => {
  const { clock, degradation } = setUp();
  for (const load of [0.95, 0.1]) degradation.report(load);
  degradation.setLevel(2);
  clock.advance(10_000);
  degradation.setLevel(null);
  degradation.report(0.1);
  expect(degradation.status().level).toBe(2);
});

it('Degradation holds each level for a custom `calmMs`', () => {
  const clock = new VirtualClock();
  const degradation = new Degradation({ levels: [0.7, 0.9], features: {}, calmMs: 70, clock });
  degradation.report(1);
  const levels = [0, 69, 1, 69, 1].map((ms) => {
    clock.advance(ms);
    degradation.report(0);
    return degradation.status().level;
  });
  expect(levels).toEqual([2, 2, 1, 1, 0]);
});
