import { OutlierDetector, type OutlierDetectorOptions, type OutlierStatus } from '../../health/outlier-detector.js';
import { heardLease, type Balancer, type Lease } from '../balancer.js';
import { Layer, refuseInside, withAllInside } from './layer.js';

/**
 * Takes servers out for a while whose requests fail more often than those of others: call `done({ failed: true })` when the
 * server is at fault. It needs no health checks, and finds servers that pass checks and fail requests. See
 * `OutlierDetectorOptions` for when and how long.
 *
 * At most a tenth of the servers is out at a time, so that a common failure, such as of a database, does not take out all
 * of them. If half of them may fail together, raise `maxEjected` or add health checks. `SlowStart` belongs inside.
 *
 * O(1) a request, O(servers) an interval. There is no timer: what is due is done at the next request.
 *
 * @typeParam Context - as of the balancer inside
 */
export class OutlierEjection<Context = void> extends Layer<Context> {
  /** Literal, since builds that minify rename classes. @internal */
  static override get name(): string {
    return 'OutlierEjection';
  }

  /** @internal */
  override readonly judgesHealth = true;
  readonly #detector: OutlierDetector;

  /**
   * @param inner - without nodes yet
   * @throws InvalidOptionError, LayerOrderError
   */
  constructor(inner: Balancer<Context>, options: OutlierDetectorOptions = {}) {
    super(inner);
    refuseInside(OutlierEjection, inner, OutlierEjection, 'both would count the same failures; use one of them');
    this.#detector = new OutlierDetector({
      ...options,
      onEjection: (node, ...why) => {
        this.tell(node);
        options.onEjection?.(node, ...why);
      },
      onReturn: (node) => {
        this.tell(node);
        options.onReturn?.(node);
      },
    });
    for (const inside of withAllInside(inner))
      if (inside instanceof Layer) inside.onRecovery = (node) => this.endEjection(node);
  }

  /** Whether a server is ejected, as of the last request. */
  isEjected(node: string): boolean {
    return this.#detector.isEjected(node);
  }

  /**
   * Ends the ejection of a server before its time, for instance when a check finds it well again. The next ejection is longer
   * all the same. Returns whether it was ejected. O(ejected servers).
   */
  endEjection(node: string): boolean {
    return this.#detector.endEjection(node);
  }

  /**
   * Ends the ejection of a server that is none of these, if there is one: for a request that all others have failed.
   *
   * @internal
   */
  endOther(tried: ReadonlySet<string>): boolean {
    const node = this.nodes.find((other) => !tried.has(other) && this.isEjected(other));
    return node !== undefined && this.endEjection(node);
  }

  /** What is known about each server, as of the last request. O(servers). */
  status(): OutlierStatus[] {
    return this.#detector.status();
  }

  /** @internal */
  override update(): void {
    this.#detector.update();
  }

  protected override added(node: string): void {
    this.#detector.add(node);
  }

  protected override removed(node: string): void {
    this.#detector.remove(node);
  }

  protected override allows(node: string): boolean {
    return !this.#detector.isEjected(node);
  }

  protected override given(lease: Lease): Lease {
    const ended = this.#detector.begin(lease.node);
    return heardLease(lease, (result) => {
      if (result?.aborted !== true) ended(result?.failed === true);
    });
  }
}
