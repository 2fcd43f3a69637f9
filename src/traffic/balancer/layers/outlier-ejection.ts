/**
 * A balancer layer that blocks the servers that an `OutlierDetector` finds to be failing. Results are recorded in
 * `given`, the hook through which `Layer` passes each lease. When a server is ejected or returns, `Layer.tell` updates
 * the inner balancer.
 */
import { OutlierDetector, type OutlierDetectorOptions, type OutlierStatus } from '../../health/outlier-detector.js';
import { observeLease, type Balancer, type Lease } from '../balancer.js';
import { Layer, forbidInside, walkLayers } from './layer.js';

/**
 * Temporarily ejects servers whose requests fail more often than others. Call `done({ failed: true })` when the server
 * is at fault. It needs no health checks, and catches servers that pass checks but fail requests.
 * `OutlierDetectorOptions` sets when and for how long.
 *
 * By default about a tenth of the servers at most is ejected at a time, so that a shared failure, such as of a
 * database, does not eject them all. If half of them may fail together, raise `maxEjected` or add health checks. Put
 * `SlowStart` inside this layer.
 *
 * O(1) per request, O(servers) per interval. There is no timer: pending work is done at the next request.
 *
 * @typeParam Context - the context of the inner balancer
 */
export class OutlierEjection<Context = void> extends Layer<Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'OutlierEjection';
  }

  /** Marks this as a layer that blocks unhealthy servers, which is not allowed inside a grouping layer. @internal */
  override readonly judgesHealth = true;
  /** @internal */
  readonly outlierDetector: OutlierDetector;

  /**
   * @param inner - an empty balancer
   * @throws InvalidOptionError, LayerOrderError
   */
  constructor(inner: Balancer<Context>, options: OutlierDetectorOptions = {}) {
    super(inner);
    forbidInside(OutlierEjection, inner, OutlierEjection, 'both would count the same failures; use one of them');
    this.outlierDetector = new OutlierDetector({
      ...options,
      onEjection: (node, ...details) => {
        this.tell(node);
        options.onEjection?.(node, ...details);
      },
      onReturn: (node) => {
        this.tell(node);
        options.onReturn?.(node);
      },
    });
    for (const inside of walkLayers(inner))
      if (inside instanceof Layer) inside.onRecovery = (node) => this.endEjection(node);
  }

  /** Whether a server is ejected, as of the last request. */
  isEjected(node: string): boolean {
    return this.outlierDetector.isEjected(node);
  }

  /**
   * Ends a server's ejection early, for example when a health check passes. This does not reset the ejection time,
   * which grows with each ejection. Returns whether the server was ejected. O(ejected servers).
   */
  endEjection(node: string): boolean {
    return this.outlierDetector.endEjection(node);
  }

  /**
   * Ends the ejection of one server that is not in `tried`, if there is one. Used when a request has failed on all
   * other servers.
   *
   * @internal
   */
  endOther(tried: ReadonlySet<string>): boolean {
    const node = this.nodes.find((other) => !tried.has(other) && this.isEjected(other));
    return node !== undefined && this.endEjection(node);
  }

  /** The status of each server, as of the last request. O(servers). */
  status(): OutlierStatus[] {
    return this.outlierDetector.status();
  }

  /** @internal */
  override update(): void {
    this.outlierDetector.update();
  }

  protected override added(node: string): void {
    this.outlierDetector.add(node);
  }

  protected override removed(node: string): void {
    this.outlierDetector.remove(node);
  }

  protected override allows(node: string): boolean {
    return !this.outlierDetector.isEjected(node);
  }

  protected override given(lease: Lease): Lease {
    const recordResult = this.outlierDetector.begin(lease.node);
    return observeLease(lease, (result) => {
      if (result?.aborted !== true) recordResult(result?.failed === true);
    });
  }
}
