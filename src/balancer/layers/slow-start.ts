/**
 * A balancer layer that ramps up the weight of new and recovered servers. `factor` scales a server's weight, and
 * `Layer.tell` applies the result to the inner balancer.
 */
import { checkNumber } from '../../core/options.ts';
import { systemNow } from '../../core/system.ts';
import { readTime } from '../../detector/times.ts';
import type { Balancer } from '../balancer.ts';
import type { Grouped } from './grouped.ts';
import { Layer, LayerOrderError, forbidInside, walkLayers } from './layer.ts';

/** How many times the weights are raised during the slow-start window (`windowMs`). Each update costs O(servers). */
const RAMP_STEPS = 100;

/** Options of {@link SlowStart}. */
export interface SlowStartOptions {
  /**
   * How long a server takes to reach its full weight, in milliseconds.
   *
   * @defaultValue 60000: enough to warm up most code and caches
   */
  readonly windowMs?: number;
  /**
   * The shape of the curve along which the weight grows, 0.1 or more. At 1 the growth is linear. Higher values make it
   * faster at first, and lower values slower.
   *
   * @defaultValue 1, as in Envoy and HAProxy
   */
  readonly aggression?: number;
  /**
   * The fraction of its weight that a server starts with, from 0.01 to 1.
   *
   * @defaultValue 0.1, as in Envoy
   */
  readonly minWeight?: number;
  /** Returns the time of a monotonic clock, in milliseconds. @defaultValue `performance.now` */
  readonly now?: () => number;
}

/** The advice in the error for a strategy that does not support slow start. */
const REMEDY = 'use a strategy such as PowerOfTwoChoices or RoundRobin';

/**
 * For each value of `Balancer.weighting`, why such a strategy cannot be used with slow start. Wrapped in a function,
 * because bundlers cannot tree-shake top-level template strings.
 */
const unsupportedReasons = () => ({
  whole: `its weights must be whole numbers; ${REMEDY}`,
  placed: `each change of a weight would move keys to other servers; ${REMEDY}, or leave out SlowStart`,
});

/**
 * Gradually raises the share of a new or recovered server, so that it can compile code or fill caches. Its weight is
 * multiplied by max(`minWeight`, (t / `windowMs`) ^ (1 / `aggression`)), as in Envoy, where t is the time since its
 * slow start began.
 *
 * Servers added before the first request start with their full weight. Slow start has little effect when requests are
 * few, or when all servers warm up together, because weights are relative. With `LeastConnections` it limits a server's
 * concurrent requests, not how often the server is picked.
 *
 * By default, next to one full-weight server, a new server starts with 1 request in 11.
 *
 * Put it inside health layers, and around a strategy that accepts fractional weights. O(1) per request; weights are
 * updated a hundred times per window. There is no timer.
 *
 * @typeParam Context - the context of the inner balancer
 */
export class SlowStart<Context = void> extends Layer<Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'SlowStart';
  }

  readonly #windowMs: number;
  readonly #exponent: number;
  readonly #minWeight: number;
  readonly #now: () => number;
  /** The servers in slow start, each with its start time. */
  readonly #startTimes = new Map<string, number>();
  #updatedAt = -Infinity;
  /** Whether a request has been made. Servers added before that skip slow start. */
  #hasPicked = false;

  /**
   * @param inner - the balancer to wrap. It must be empty: add servers to the outermost layer
   * @throws InvalidOptionError, LayerOrderError
   */
  constructor(inner: Balancer<Context>, options: SlowStartOptions = {}) {
    super(inner);
    checkSupportsSlowStart(inner);
    const { windowMs = 60_000, aggression = 1, minWeight = 0.1, now = systemNow } = options;
    this.#windowMs = checkNumber('windowMs', windowMs, { min: 1, integer: false });
    this.#exponent = 1 / checkNumber('aggression', aggression, { min: 0.1, integer: false });
    this.#minWeight = checkNumber('minWeight', minWeight, { min: 0.01, max: 1, integer: false });
    this.#now = () => readTime('the result of now()', now());
    for (const layer of walkLayers(inner))
      // A grouping layer counts a starting server as only a fraction of a healthy server, so it needs the factor.
      if ('slowStartFractionOf' in layer)
        (layer as Grouped<unknown, Context>).slowStartFractionOf = (node) => this.factor(node);
  }

  /** The servers that do not have their full weight yet, as of the last pick. */
  get starting(): readonly string[] {
    return [...this.#startTimes.keys()];
  }

  /** Pushes the current weights of starting servers to the inner balancer, through `Layer.tell`. @internal */
  override update(): void {
    this.#hasPicked = true;
    if (this.#startTimes.size > 0) this.#updateWeights();
  }

  protected override added(node: string): void {
    this.#startRamp(node);
  }

  protected override removed(node: string): void {
    this.#startTimes.delete(node);
  }

  /** @internal */
  protected override upChanged(node: string, isUp: boolean): void {
    this.#startTimes.delete(node);
    if (isUp) this.#startRamp(node);
  }

  protected override factor(node: string): number {
    const since = this.#startTimes.get(node);
    if (since === undefined) return 1;
    const progress = (Math.max(this.#now() - since, 1) / this.#windowMs) ** this.#exponent;
    return Math.min(1, Math.max(this.#minWeight, progress));
  }

  #startRamp(node: string): void {
    if (this.#hasPicked) this.#startTimes.set(node, this.#now());
  }

  #updateWeights(): void {
    const now = this.#now();
    if (now - this.#updatedAt < this.#windowMs / RAMP_STEPS) return;
    this.#updatedAt = now;
    for (const [node, since] of this.#startTimes) {
      if (now - since >= this.#windowMs) this.#startTimes.delete(node);
      this.tell(node);
    }
  }
}

/** Checks that no inner layer or strategy is incompatible with slow start. @throws LayerOrderError */
function checkSupportsSlowStart(inner: Balancer<never>): void {
  forbidInside(SlowStart, inner, SlowStart, 'servers would start twice as slowly; use one of them');
  for (const layer of walkLayers(inner)) {
    const reason = (layer as Partial<Layer>).judgesHealth
      ? `servers that recover would get their full weight at once; use ${layer.constructor.name} around SlowStart`
      : layer.weighting && unsupportedReasons()[layer.weighting];
    if (reason !== undefined) throw new LayerOrderError(SlowStart.name, layer.constructor.name, reason);
  }
}
