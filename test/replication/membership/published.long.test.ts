import { describe, expect, it } from 'vitest';
import { mean, quantile, sum } from '../../../bench/membership/figures.ts';
import { blockRepeatedly, blockOnce, configurations, lifeguard } from '../../../bench/membership/lifeguard.ts';
import type { Configuration } from '../../../bench/membership/lifeguard.ts';
import * as serf from '../../../bench/membership/serf.ts';
import * as swim from '../../../bench/membership/swim.ts';
import { budget } from '../../support/budget.ts';

function runs<Run>(count: number, run: (seed: number) => Run): Run[] {
  return Array.from({ length: count }, (_, i) => run(i + 1));
}

describe('results from the SWIM paper', () => {
  it('a crash is detected after about e / (e - 1) protocol periods on average', () => {
    const periods = runs(budget(300, 2000), (seed) => swim.periodsToDetect(16, seed));
    const standardError = Math.sqrt(Math.E) / (Math.E - 1) / Math.sqrt(periods.length);
    expect(Math.abs(mean(periods) - swim.expectedPeriodsToDetect(16))).toBeLessThan(3 * standardError);
  });

  it.each([8, 32])('each of %i members gets two messages a period', (size) => {
    expect(swim.measureIdle(size, 1).messages).toBeCloseTo(2, 2);
  });

  it('a member pings every other member within 2n - 1 protocol periods', () => {
    expect(swim.measureIdle(16, 1).longestGap).toBeLessThanOrEqual(31);
  });

  it.each([8, 56])('an update reaches half of %i members in about 0.57 ln n periods', (size) => {
    const median = quantile(runs(20, (seed) => swim.periodsToInfect(size, seed)).flat(), 0.5);
    expect(Math.abs(median - 0.57 * Math.log(size))).toBeLessThan(0.4);
  });

  it.each([
    [0.05, 1],
    [0.1, 1],
    [0.1, 3],
  ])('a loss rate of %d with %i helpers causes the predicted number of suspicions', (loss, helpers) => {
    const all = runs(budget(10, 100), (seed) => swim.measureLoss(loss, helpers, seed));
    const expected = swim.expectedSuspicionRate(loss, helpers) * sum(all.map(({ pings }) => pings));
    expect(Math.abs(sum(all.map(({ suspicions }) => suspicions)) - expected)).toBeLessThan(3 * Math.sqrt(expected));
  });

  it('suspicion keeps at least 12 of 17 members when 10 % of the messages are lost', () => {
    expect(swim.measureLoss(0.1, 1, 1).kept).toBeGreaterThanOrEqual(12);
  });
});

describe('results from the Lifeguard paper', () => {
  it.each([
    ['SWIM', configurations.SWIM, 12_440, 12_900],
    ['Lifeguard', configurations.Lifeguard, 12_450, 12_910],
    ['α = 4', lifeguard(4, 6), 0.8312 * 12_440, 0.8442 * 12_900],
    ['α = 2', lifeguard(2, 6), 0.5434 * 12_440, 0.5674 * 12_900],
  ])(
    '%s is within a tenth of the published median times to first detection and full spread',
    (_, configuration, first, all) => {
      const { firstMs, allMs } = blockOnce(configuration, 20, 16_384, 1);
      expect(Math.abs(quantile(firstMs, 0.5) / first - 1)).toBeLessThan(0.1);
      expect(Math.abs(quantile(allMs, 0.5) / all - 1)).toBeLessThan(0.1);
    },
  );

  it("Lifeguard cuts SWIM's false positives by over 98 %, unless its β parameter is lowered", () => {
    const alarms = (configuration: Configuration): number =>
      blockRepeatedly(configuration, 4, 32_768, 64, 1).falseAlarms;
    const most = 0.02 * alarms(configurations.SWIM);
    expect(alarms(configurations.Lifeguard)).toBeLessThan(most);
    expect(alarms(lifeguard(5, 2))).toBeGreaterThan(most);
  });
});

describe('compared with Serf', () => {
  const settingOf = (loss: number): serf.Setting => ({ size: 30, loss, crashed: 0 });

  it.each([0, 0.3])("the p99 broadcast delay is below that of Serf's simulator, at a loss rate of %d", (loss) => {
    const delays = runs(30, (seed) => serf.spreadMs(settingOf(loss), seed)).flat();
    expect(quantile(delays, 0.99)).toBeLessThan(serf.serfSpreadMs(settingOf(loss), 0.99));
  });

  it("a crash is detected sooner than with Serf's defaults", () => {
    const times = runs(30, (seed) => quantile(serf.detectionMs(settingOf(0), seed), 0.99));
    expect(mean(times)).toBeLessThan(serf.serfDetectionMs(settingOf(0), 0.99));
  });

  it("a busy member uses less bandwidth than Serf's simulator predicts", () => {
    expect(serf.busiestBytes(30, 1)).toBeLessThan(serf.SERF_BYTES);
  });
});
