import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { countResult, type ThresholdState } from '../../../src/traffic/health/health-checks.ts';

/** Maps check results (`+` pass, `-` fail) to the node's state after each result (`U` up, `D` down). */
function transitions(results: string, rise: number, fall: number, healthy = true): string {
  const state: ThresholdState = { healthy, successes: 0, failures: 0 };
  return [...results]
    .map((result) => {
      countResult(state, result === '+', { healthyThreshold: rise, unhealthyThreshold: fall });
      return state.healthy ? 'U' : 'D';
    })
    .join('');
}

describe('rise and fall thresholds', () => {
  // The expected states match HAProxy with `rise 2 fall 3`.
  it.each([
    ['---', 'UUD'],
    ['--+---', 'UUUUUD'],
    ['--+--+--+', 'UUUUUUUUU'],
    ['---+', 'UUDD'],
    ['---++', 'UUDDU'],
    ['---+-+-+-++', 'UUDDDDDDDDU'],
    ['---++---', 'UUDDUUUD'],
    ['+-+-+-', 'UUUUUU'],
    ['-----+++++', 'UUDDDDUUUU'],
  ])('turns the results %s into the states %s with rise 2 and fall 3', (results, expected) => {
    expect(transitions(results, 2, 3)).toBe(expected);
  });

  it.each([
    ['-+-+', 1, 1, 'DUDU'],
    ['----------', 2, 10, 'UUUUUUUUUD'],
    ['-++++++++++', 10, 1, 'DDDDDDDDDDU'],
  ])('turns the results %s with rise %d and fall %d into the states %s', (results, rise, fall, expected) => {
    expect(transitions(results, rise, fall)).toBe(expected);
  });

  it('matches a reference model that inspects the last `rise` or `fall` results', async () => {
    const rule = fc.integer({ min: 1, max: 5 });
    await fc.assert(
      fc.property(fc.array(fc.boolean(), { maxLength: 60 }), rule, rule, (results, rise, fall) => {
        let healthy = true;
        const expected = results.map((_, i) => {
          const row = results.slice(0, i + 1).slice(healthy ? -fall : -rise);
          if (row.length === (healthy ? fall : rise) && row.every((result) => result !== healthy)) healthy = !healthy;
          return healthy ? 'U' : 'D';
        });
        expect(transitions(results.map((result) => (result ? '+' : '-')).join(''), rise, fall)).toBe(expected.join(''));
      }),
    );
  });
});
