/**
 * The upper limits of the histogram buckets for call durations (`MethodMetrics.within`), in milliseconds: the default
 * limits of Prometheus, and some shorter ones.
 *
 * @group Inner
 */
export const DURATIONS_MS: readonly number[] = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];
