/**
 * A balancer layer that blocks the servers that an `OutlierDetector` finds to be failing. Results are recorded in
 * `given`, the hook through which `Layer` passes each lease. When a server is ejected or returns, `Layer.tell` updates
 * the inner balancer.
 */
import { isQuorateError } from '../../core/errors.ts';
import { observeLease, type Balancer, type Lease, type PickView } from '../balancer.ts';
import {
  DEFAULT_MAX_EJECTED,
  OutlierDetector,
  type OutlierDetectorOptions,
  type OutlierStatus,
} from '../health/outlier-detector.ts';
import { EJECTED, MAINTENANCE, type Reasons } from '../reasons.ts';
import { CONNECTION_REFUSED, CONNECTION_RESET } from './connection-failure.ts';
import { isUsable } from './effective-state.ts';
import { OUTRUN_WHILE_HUNG } from './hang-watch.ts';
import { Layer, forbidInside, rankingLayerOf, walkLayers } from './layer.ts';

/** How many last-resort requests must succeed in a row to end an ejection. */
const SUCCESSES_TO_RETURN = 5;

/** Options of {@link OutlierEjection}. */
export interface OutlierEjectionOptions extends OutlierDetectorOptions {
  /**
   * Whether a request that has no other server left gets an ejected server. With `false` the pick fails with `no-node`,
   * or a client's call with `no-server`, so that you can fall back on a cached response. The last server is never ejected.
   *
   * @defaultValue true
   */
  readonly lastResort?: boolean;
}

/** The signs that an ejected server has recovered. */
interface Probation {
  /** The successful last-resort requests since the last failed one. */
  successes: number;
  /** How many more health checks the server must pass. */
  checksLeft: number;
}

/**
 * Temporarily ejects servers whose requests fail more often than others. Call `done({ failed: true })` when the server
 * is at fault. It needs no health checks, and catches servers that pass checks but fail requests.
 * `OutlierDetectorOptions` sets when and for how long.
 *
 * By default, ejections stop once half of the servers are ejected, so that a shared failure, such as of a database,
 * does not eject them all. Around `Backups` or `PriorityLevels`, all but one may be ejected, so that a standby can take
 * over. Put `SlowStart` inside this layer.
 *
 * A request that has no other server left gets an ejected one, unless `lastResort` is false. Five such successes in a
 * row end the ejection. So do passed `HealthChecks` of a `HealthGate`: two for a first
 * ejection, and twice as many for each further one.
 *
 * O(1) per request, O(servers) per interval. There is no timer: pending work is done at the next request.
 *
 * Background errors of up to 1 % eject no server. Beside servers that never fail, `successRate` ejects a server for 10
 * failures in 100 requests, or 31 in 1,000.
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
  /** Records the result of the latest pick before its lease ends. Only the first result counts. @internal */
  recordLatest: ((failed: boolean) => void) | undefined;
  /** The ejected servers, in the order in which they become the last resort. */
  readonly #ejected = new Map<string, Probation>();
  readonly #offersLastResort: boolean;
  /** The layer inside that may have a standby. Undefined if there is none, or if the user has set `maxEjected`. */
  readonly #ranking: ReturnType<typeof rankingLayerOf>;
  #ignoresEjections = false;

  /**
   * @param inner - an empty balancer
   * @throws InvalidOptionError, LayerOrderError
   */
  constructor(inner: Balancer<Context>, options: OutlierEjectionOptions = {}) {
    super(inner);
    const { lastResort = true, ...detectorOptions } = options;
    this.#offersLastResort = lastResort;
    forbidInside(OutlierEjection, inner, OutlierEjection, 'both would count the same failures; use one of them');
    this.outlierDetector = new OutlierDetector({
      ...detectorOptions,
      onEjection: (node, ...details) => {
        this.#ejected.set(node, { successes: 0, checksLeft: 2 ** this.outlierDetector.multiplierOf(node) });
        this.tell(node);
        options.onEjection?.(node, ...details);
      },
      onReturn: (node) => {
        this.#ejected.delete(node);
        this.tell(node);
        options.onReturn?.(node);
      },
    });
    for (const inside of walkLayers(inner)) if ('outlierEjection' in inside) inside.outlierEjection = this;
    this.#ranking = options.maxEjected === undefined ? rankingLayerOf(inner) : undefined;
  }

  override add(node: string, weight?: number, isRescaling?: boolean): void {
    super.add(node, weight, isRescaling);
    this.#updateMaxEjected();
  }

  #updateMaxEjected(): void {
    if (this.#ranking) this.outlierDetector.maxEjected = this.#ranking.ranksGroups ? 1 : DEFAULT_MAX_EJECTED;
  }

  /** Picks a server that is not ejected, or an ejected one if no other is left. @throws NoNodeError */
  override pick(context: Context, view?: PickView): Lease {
    try {
      return super.pick(context, view);
    } catch (error) {
      const lease =
        this.#offersLastResort && isNoServerError(error)
          ? this.#pickEjected(context, view ?? { excluded: new Set() })
          : undefined;
      if (lease === undefined) throw error;
      return lease;
    }
  }

  /**
   * Picks an ejected server as a last resort, rotating through the ejected servers. Returns undefined if any other
   * server is usable, even one that is currently full.
   */
  readonly #pickEjected = (context: Context, view: PickView): Lease | undefined => {
    if (this.#ejected.size === 0 || view.allowsLastResort === false) return undefined;
    if (this.nodes.some((node) => !view.excluded.has(node) && isUsable(this, node))) return undefined;
    for (const [node, probation] of [...this.#ejected]) {
      const { weight, reasons } = this.innerStateOf(node) ?? {};
      if (weight === 0 || reasons !== EJECTED || view.excluded.has(node) || !this.#subclassAllows(node)) continue;
      this.#ejected.delete(node);
      this.#ejected.set(node, probation);
      try {
        return super.pick(context, { ...view, lastResort: node });
      } catch (error) {
        if (!isNoServerError(error)) throw error;
      }
    }
    return undefined;
  };

  /** Whether an overridden `allows` would let the server be picked if it were not ejected. */
  #subclassAllows(node: string): boolean {
    this.#ignoresEjections = true;
    try {
      return this.allows(node);
    } finally {
      this.#ignoresEjections = false;
    }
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

  /** @internal */
  ejectedNodes(): Iterable<string> {
    return this.#ejected.keys();
  }

  /** Records that a server has passed a health check. @internal */
  recordPassedCheck(node: string): void {
    const probation = this.#ejected.get(node);
    if (probation !== undefined && --probation.checksLeft === 0) this.endEjection(node);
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
    this.#ejected.delete(node);
    this.#updateMaxEjected();
  }

  protected override allows(node: string): boolean {
    return this.#ignoresEjections || !this.outlierDetector.isEjected(node);
  }

  /** Why this layer blocks a server. If the server is not ejected, a subclass's `allows` has blocked it. @internal */
  protected override ownReasonBit(node: string): Reasons {
    return this.#ejected.has(node) ? EJECTED : MAINTENANCE;
  }

  protected override given(lease: Lease): Lease {
    const { node } = lease;
    const recordResult = (this.recordLatest = this.outlierDetector.beginAttempt(node));
    const probation = this.#ejected.get(node);
    return observeLease(lease, (result) => {
      if (result === OUTRUN_WHILE_HUNG) recordResult(true);
      if (result?.aborted === true) return;
      const connection = result === CONNECTION_REFUSED ? 'refused' : result === CONNECTION_RESET ? 'reset' : undefined;
      recordResult(result?.failed === true, connection);
      if (probation === undefined || probation !== this.#ejected.get(node)) return;
      probation.successes = result?.failed === true ? 0 : probation.successes + 1;
      if (probation.successes === SUCCESSES_TO_RETURN) this.endEjection(node);
    });
  }
}

function isNoServerError(error: unknown): boolean {
  return isQuorateError(error, 'no-node') || isQuorateError(error, 'overloaded');
}
