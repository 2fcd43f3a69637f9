import type { Report } from '../../../core/report.ts';
import { systemSeed } from '../../../core/system.ts';
import { backOffMs, checkSignal, Lifetime } from '../../../core/waiting/index.ts';
import { hashKey32 } from '../../../hashing/key.ts';
import { markCallError } from '../../../traffic/rpc/errors.ts';
import type { ListedOwner } from '../layout.ts';
import { OWNER_BACKOFF, OwnerRequests } from '../owner-requests.ts';
import type { Shards } from '../shards.ts';
import { SLOTS } from './attempt-log.ts';
import { Lane } from './lane.ts';
import type { EntitySettings } from './options.ts';
import { cycleError, cycleOf, Turn } from './turn.ts';
import { pack } from './wire.ts';

/** The entity that a call goes to, with the options of the call. */
export interface CallTarget {
  readonly key: string;
  readonly shard: number;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
  readonly isDetached: boolean;
}

/** The calling side: sends this process's calls to the owners of their keys. */
export class Caller {
  readonly settings: EntitySettings;
  readonly shards: Shards;
  readonly owners: OwnerRequests;
  readonly report: Report;
  /** Closes when the entities begin to close. From then on, only entities may make calls. */
  readonly lifetime: Lifetime;
  /** Each calling entity has its own lane to a key. All other code of this process shares one. */
  readonly #lanes = new Map<string, Lane>();
  #onIdle: (() => void) | undefined;
  #lastId: number;

  constructor(settings: EntitySettings, shards: Shards, report: Report) {
    this.settings = settings;
    this.shards = shards;
    this.report = report;
    this.lifetime = new Lifetime(`the entity set ${settings.name}`);
    this.owners = new OwnerRequests(shards, settings.transport, settings.channel);
    // Unique among processes and restarts. The slot in an `AttemptLog` is not random, so that simulations repeat.
    this.#lastId = systemSeed() * 2 ** 20 + (hashKey32(shards.id) % SLOTS);
  }

  nextId(): number {
    return ++this.#lastId;
  }

  call(target: CallTarget, method: string, values: readonly unknown[]): Promise<unknown> {
    const { key, shard, signal, timeoutMs } = target;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    try {
      checkSignal(signal);
      const { current } = Turn;
      const turn = target.isDetached ? undefined : current;
      const id = turn === undefined ? key : this.#nestedLaneId(turn, key);
      if (current === undefined) this.lifetime.requireOpen();
      const [args, deadline] = [values.map(pack), this.shards.clock.now() + timeoutMs];
      const lane = this.#lanes.get(id) ?? this.#lanes.getOrInsert(id, new Lane(this, id, key, shard));
      lane.add({ promise, resolve, reject, method, args, turn, signal, timeoutMs, deadline, cancelWait: undefined });
    } catch (error) {
      if (error !== signal?.reason) markCallError(error);
      reject(error);
    }
    return promise;
  }

  removeLane(id: string): void {
    this.#lanes.delete(id);
    if (this.#lanes.size === 0) this.#onIdle?.();
  }

  /** Resolves when all calls have been answered. */
  untilIdle(): Promise<void> {
    return new Promise((resolve) => (this.#lanes.size === 0 ? resolve() : (this.#onIdle = resolve)));
  }

  /**
   * Waits before the next attempt, or until the shard has another owner.
   *
   * @throws ClosedError if the shards have closed, or if this process is closing and no other takes shards
   * @throws OverloadedError if `maxWaiting` callers already wait
   */
  async backOff(shard: number, tried: ListedOwner | undefined, failures: number, maxWaiting: number): Promise<void> {
    const { shards } = this;
    const hasMoved = (): true | undefined => {
      const owner = shards.listedOwner(shard);
      if (owner !== undefined) return owner.token !== tried?.token || undefined;
      if (shards.memberCount === 0) this.lifetime.requireOpen();
      return undefined;
    };
    await shards.waiters.until(hasMoved, { timeoutMs: backOffMs(OWNER_BACKOFF, failures, shards.random) }, maxWaiting);
  }

  /** @throws RequestError with code `call-cycle` if the called entity waits for this turn */
  #nestedLaneId({ chain }: Turn, key: string): string {
    const called = `${this.settings.name}/${key}`;
    if (chain.includes(called)) throw cycleError(cycleOf(chain, called));
    return `${chain.at(-1)!}\0${key}`;
  }
}
