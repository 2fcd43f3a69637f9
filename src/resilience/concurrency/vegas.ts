import { checkFunction, checkOptionKeys, checkOptions, systemRandom } from '../../core/index.js';
import { checkRange, isIdle, type ConcurrencyAlgorithm, type LimitRange } from './algorithm.js';

/** Options of {@link vegas}. */
export interface VegasOptions extends LimitRange {
  /** Uniform in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
}

/** The shortest time is measured again after 15 to 30 times as many windows as the limit. */
const [MEASURE_AFTER, MEASURE_SPREAD] = [15, 15];

/**
 * Estimates from times how many calls wait within the server, and keeps that queue short, as TCP Vegas does. For servers whose calls take
 * about the same time.
 *
 * The shortest time may change, so it is measured again now and then. Then the limit is halved for two windows: otherwise the queue of
 * our own calls would be taken for the time that the server needs, and the limit would grow each time.
 */
export function vegas(options: VegasOptions = {}): ConcurrencyAlgorithm {
  const { initial, min, max } = checkRange(checkOptions('options', options), 1000);
  checkOptionKeys('vegas', options, 'initial min max random');
  const random = checkFunction('random', options.random ?? systemRandom);
  let limit = initial;
  let shortestMs = Infinity;
  let windows = 0;
  const whenToMeasure = (): number => limit * (MEASURE_AFTER + MEASURE_SPREAD * random());
  let measureAt = whenToMeasure();
  /** How many windows with half of the limit are to come: the first lets the queue drain, the second is measured. */
  let measuring = 0;
  return {
    get limit() {
      return measuring > 0 ? Math.max(1, Math.floor(limit / 2)) : limit;
    },
    update(sample) {
      if (measuring > 0) {
        if (--measuring === 0) shortestMs = sample.rttMs;
        return;
      }
      shortestMs = Math.min(shortestMs, sample.rttMs);
      if (++windows >= measureAt) {
        [windows, measureAt, measuring] = [0, whenToMeasure(), 2];
        return;
      }
      limit = Math.min(max, Math.max(min, limit + change(limit, shortestMs, sample)));
    },
  };
}

function change(limit: number, shortestMs: number, sample: ConcurrencySample): number {
  const step = Math.max(1, Math.floor(Math.log10(limit)));
  if (sample.dropped) return -step;
  if (isIdle(limit, sample)) return 0;
  const queue = Math.ceil(limit * (1 - shortestMs / sample.rttMs));
  if (queue <= step) return 6 * step;
  if (queue < 3 * step) return step;
  return queue > 6 * step ? -step : 0;
}
