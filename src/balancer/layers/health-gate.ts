/**
 * A balancer layer that blocks unhealthy servers. When a server's health changes, it calls `tell`, the method of the
 * base class that re-evaluates `allows` and updates the inner balancer.
 */
import { checkSync } from '../../core/callback-results.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import type { Balancer } from '../balancer.ts';
import type { HealthSource } from '../health/health-source.ts';
import { DOWN, MAINTENANCE, STARTING, type Reasons } from '../reasons.ts';
import { Layer, walkLayers } from './layer.ts';
import type { OutlierEjection } from './outlier-ejection.ts';

/** Options of {@link HealthGate}. */
export interface HealthGateOptions {
  /** An object that reports which servers are healthy, such as `HealthChecks`. @defaultValue none: call `setHealthy` */
  readonly source?: HealthSource;
  /**
   * Whether a server that becomes healthy again gets requests at once, even if `OutlierEjection` has ejected it.
   *
   * @defaultValue true, because the failures that caused the ejection happened while the server was down
   */
  readonly endsEjections?: boolean;
}

/**
 * Keeps requests away from unhealthy servers. Health comes from a `source` such as `HealthChecks`, or from your calls
 * to `setHealthy`. A server that you drained with `setAvailable` stays drained even when it is healthy.
 *
 * The gate adds its servers to the `HealthChecks` of its `source`, and removes them there too.
 *
 * Put it outside grouping layers such as `PriorityLevels`. To react to failed requests, use `OutlierEjection`.
 */
export class HealthGate<Context = void> extends Layer<Context> implements Disposable {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'HealthGate';
  }

  /** Marks this as a layer that blocks unhealthy servers, which is not allowed inside a grouping layer. @internal */
  override readonly judgesHealth = true;
  /** The `OutlierEjection` inside or outside this layer. An outer one sets this itself. @internal */
  outlierEjection: OutlierEjection<Context> | undefined;
  /**
   * The other names of a server. A client that renames its servers sets this, as `balancedFetch` turns `host:port` into
   * a URL.
   *
   * @internal
   */
  aliasesOf: ((node: string) => readonly string[]) | undefined = undefined;
  /** For each unhealthy server, the names under which it was reported. */
  readonly #unhealthy = new Map<string, Set<string>>();
  /** For each server, the function that ends the checks that this gate has asked for. */
  readonly #releases = new Map<string, (() => void) | undefined>();
  /** Renamed servers whose checks begin at the next pick, by when the program may have added them under another name. */
  readonly #awaitingChecks = new Set<string>();
  readonly #lifetime = new Lifetime('the health gate');
  readonly #source: HealthSource | undefined;
  readonly #endsEjections: boolean;
  readonly #unsubscribe: readonly ((() => void) | undefined)[];

  /** @throws InvalidOptionError */
  constructor(inner: Balancer<Context>, options: HealthGateOptions = {}) {
    super(inner);
    const { source, endsEjections = true } = options;
    this.#source = source;
    this.#endsEjections = endsEjections;
    this.outlierEjection = [...walkLayers(inner)].find(
      (layer): layer is OutlierEjection<Context> => 'outlierDetector' in layer,
    );
    this.#unsubscribe = [
      source?.addAliases?.((name) => this.#serversNamed(name).flatMap((node) => this.#namesOf(node))),
      source?.subscribe((node, healthy) => this.setHealthy(node, healthy)),
      source?.onRecovery?.((name) => this.#serversNamed(name).forEach((node) => this.#endEjection(node))),
      source?.onStartEnded?.((name) => this.#serversNamed(name).forEach((node) => this.tell(node))),
      endsEjections ? source?.onPassedCheck?.((name) => this.#recordPassedCheck(name)) : undefined,
    ];
  }

  /** Adds a server, to the source's health checks too, or changes its weight. @throws InvalidOptionError */
  override add(node: string, weight?: number, isRescaling?: boolean): void {
    const isNew = !this.has(node);
    try {
      super.add(node, weight, isRescaling);
    } catch (error) {
      if (isNew) this.remove(node);
      throw error;
    }
  }

  /** @internal */
  override update(): void {
    if (this.aliasesOf !== undefined && this.#awaitingChecks.size > 0) this.#startAwaitedChecks();
  }

  #startAwaitedChecks(): void {
    for (const node of this.#awaitingChecks) {
      this.#awaitingChecks.delete(node);
      this.#startChecks(node, [...this.aliasesOf!(node).toReversed(), node]);
    }
  }

  #startChecks(node: string, names: readonly string[]): void {
    if (!this.#lifetime.isClosed) this.#releases.set(node, this.#source?.retain?.(names));
  }

  /** Marks a server as healthy or unhealthy. Ignored for unknown servers. */
  setHealthy(node: string, healthy: boolean): void {
    for (const server of this.#serversNamed(node)) {
      const names = this.#unhealthy.get(server) ?? new Set();
      const recovers = healthy && names.delete(node) && names.size === 0 && this.#unhealthy.delete(server);
      if (!healthy) this.#unhealthy.set(server, names.add(node));
      this.tell(server);
      if (recovers) this.#endEjection(server);
    }
  }

  /** Applies a change of a server's aliases. @internal */
  renamed(node: string): void {
    const aliases = this.aliasesOf?.(node).filter((name) => name !== node) ?? [];
    const reported = [...(this.#unhealthy.get(node) ?? [])];
    const current = reported.filter((name) => name === node || aliases.includes(name));
    // The verdicts on the remaining names may have come from an alias that the server has lost.
    const names = current.filter((name) => current.length === reported.length || !this.#source?.isHealthy(name));
    names.push(...aliases.filter((name) => this.#source?.isMemberDown?.(name)));
    if (names.length > 0) this.#unhealthy.set(node, new Set(names));
    else this.#unhealthy.delete(node);
    this.tell(node);
  }

  #recordPassedCheck(name: string): void {
    const ejection = this.outlierEjection;
    if (ejection === undefined) return;
    // This runs after every check, so only the few ejected servers are searched for the name.
    for (const node of this.#serversNamed(name, ejection.ejectedNodes())) ejection.recordPassedCheck(node);
  }

  #namesOf(node: string): readonly string[] {
    return [node, ...(this.aliasesOf?.(node) ?? [])];
  }

  #serversNamed(name: string, among?: Iterable<string>): readonly string[] {
    if (this.has(name)) return [name];
    const { aliasesOf } = this;
    return aliasesOf === undefined ? [] : [...(among ?? this.nodes)].filter((node) => aliasesOf(node).includes(name));
  }

  /** Whether a server is healthy. Unknown servers count as healthy. */
  isHealthy(node: string): boolean {
    return !this.#unhealthy.has(node);
  }

  /** Unsubscribes from the source. Each server keeps its last known health. Safe to call twice. */
  close(): void {
    void this.#lifetime.close();
    for (const unsubscribe of this.#unsubscribe) unsubscribe?.();
  }

  /** The same as {@link HealthGate.close}. */
  [Symbol.dispose](): void {
    this.close();
  }

  #endEjection(node: string): void {
    if (this.#endsEjections) this.outlierEjection?.endEjection(node);
  }

  protected override added(node: string): void {
    if (this.aliasesOf === undefined) this.#startChecks(node, [node]);
    else this.#awaitingChecks.add(node);
    if (checkSync('isHealthy', this.#source?.isHealthy(node)) === false) this.#unhealthy.set(node, new Set([node]));
  }

  protected override removed(node: string): void {
    this.#unhealthy.delete(node);
    this.#awaitingChecks.delete(node);
    this.#releases.get(node)?.();
    this.#releases.delete(node);
  }

  protected override allows(node: string): boolean {
    return !this.#unhealthy.has(node);
  }

  /** @internal */
  protected override ownReasonBit(node: string): Reasons {
    const names = [...(this.#unhealthy.get(node) ?? [])];
    if (names.length === 0) return MAINTENANCE; // a subclass's `allows` has blocked the server
    return names.some((name) => this.#source?.isStarting?.(name)) ? DOWN | STARTING : DOWN;
  }
}
