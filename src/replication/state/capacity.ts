/** Tracks how full a member's heap, disk and quotas are, and warns before they run out. */
import { tryOrUndefined } from '../../core/callback-results.ts';
import type { Clock } from '../../core/clock.ts';
import { inMicrotask } from '../../core/microtask.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Warner } from '../../core/report.ts';
import type { ReplicatedLogStatus } from '../../host/log/replicated-log.ts';

/** How much of one limited resource a member uses. Plain data. */
export interface Capacity {
  readonly member: NodeId;
  /**
   * `heap`, `disk`, `stream-keys`, or the quota of a component: `jobs`, `sagas`, `store`, `consumer-groups`,
   * `rate-limits`.
   */
  readonly resource: string;
  readonly unit: 'bytes' | 'keys';
  /** The amount in use, without history that is dropped to make space for new work. */
  readonly used: number;
  readonly limit: number;
  /** Whether an operator should act: usually from 80 % of the limit. */
  readonly isNearlyFull: boolean;
  /** How to free some of it, or raise the limit. */
  readonly remedy: string;
}

/** The usage of a resource, as a component reports it. The unit defaults to bytes. */
export type Usage = Pick<Capacity, 'resource' | 'used' | 'limit' | 'remedy'> &
  Partial<Pick<Capacity, 'unit' | 'isNearlyFull'>>;

/** From this fraction of its limit, a resource is nearly full. */
export const NEARLY_FULL = 0.8;

const CHECK_EVERY_MS = 100;
const WARN_EVERY_MS = 3_600_000;

/** The limited resources of one member. Its status, warnings and metrics all read from here. */
export class CapacityMonitor {
  readonly #member: NodeId;
  readonly #clock: Clock;
  readonly #warner: Warner;
  readonly #gauges: (() => Usage | null)[] = [];
  readonly #warnedAt = new Map<string, number>();
  #checkedAt = -Infinity;
  #isReplaying = (): boolean => false;

  constructor(member: NodeId, clock: Clock, warner: Warner) {
    this.#member = member;
    this.#clock = clock;
    this.#warner = warner;
  }

  /**
   * Registers a function that measures one resource. It must be cheap, and returns `null` until it has a measurement.
   */
  add(gauge: () => Usage | null): void {
    this.#gauges.push(gauge);
  }

  /**
   * Suppresses warnings while the node replays its journal at startup, because the usage seen during the replay is
   * historical.
   */
  skipReplay(node: { status(): Pick<ReplicatedLogStatus, 'appliedIndex' | 'lastIndex'> }): void {
    const end = node.status().lastIndex;
    this.#isReplaying = () => {
      const { appliedIndex, lastIndex } = node.status();
      return appliedIndex < Math.min(end, lastIndex);
    };
  }

  read(): Capacity[] {
    return this.#gauges
      .flatMap((gauge) => tryOrUndefined(gauge) ?? []) // skip a gauge that throws, so that `status()` still works
      .map(({ resource, unit = 'bytes', used, limit, isNearlyFull = used >= NEARLY_FULL * limit, remedy }) => {
        return { member: this.#member, resource, unit, used, limit, isNearlyFull, remedy };
      });
  }

  /**
   * Schedules a check, at most once per `CHECK_EVERY_MS`. Call it after each write. It needs no timer, so an idle
   * member stays idle.
   */
  checkSoon(): void {
    const now = this.#clock.now();
    if (this.#gauges.length === 0 || now - this.#checkedAt < CHECK_EVERY_MS) return;
    this.#checkedAt = now;
    inMicrotask(() => this.check());
  }

  /** Warns of each resource that is nearly full, at most once an hour. */
  check(): void {
    const now = this.#clock.now();
    for (const capacity of this.read()) {
      const { resource, isNearlyFull } = capacity;
      if (!isNearlyFull || now - (this.#warnedAt.get(resource) ?? -Infinity) < WARN_EVERY_MS) continue;
      if (resource !== 'heap' && this.#isReplaying()) continue; // heap usage is real even during a replay
      this.#warnedAt.set(resource, now);
      this.#warner.warn('store-full', describeCapacity(capacity));
    }
  }
}

/** The capacity monitor of a replica that this package has opened. */
export function capacityOf(replica: object): CapacityMonitor {
  return (replica as { readonly capacity: CapacityMonitor }).capacity;
}

/** How full a resource is, as a whole percentage. */
export function percentOf({ used, limit }: Capacity): number {
  return Math.floor((100 * used) / limit);
}

/** Says how full a resource is, and what to do. */
export function describeCapacity(capacity: Capacity): string {
  const { member, resource, remedy } = capacity;
  return `${member} has used ${percentOf(capacity)} % of its ${resource} capacity; ${remedy}`;
}

/** The valid entries in a list that another member sent. */
export function parseCapacity(list: unknown): Capacity[] {
  if (!Array.isArray(list)) return [];
  return list.filter((entry): entry is Capacity => {
    const { member, resource, unit, remedy, used, limit } = Object(entry) as Capacity;
    return (
      [member, resource, unit, remedy].every((text) => typeof text === 'string') && [used, limit].every(Number.isFinite)
    );
  });
}
