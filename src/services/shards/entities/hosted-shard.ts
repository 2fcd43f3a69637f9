import { onAbort } from '../../../core/waiting/index.ts';
import type { OwnedShard } from '../ownership.ts';
import { Entity } from './entity.ts';
import { Feeds } from './feeds.ts';
import type { EntityHost } from './host.ts';
import type { Turn } from './turn.ts';
import { encode, type CallInput } from './wire.ts';

/** The entities and feeds of one shard, for as long as this process owns it. */
export class HostedShard {
  readonly host: EntityHost;
  readonly owned: OwnedShard;
  readonly feeds: Feeds;
  readonly entities = new Map<string, Entity>();
  isReleasing = false;
  readonly #emptied = Promise.withResolvers<void>();
  /** The turns that were running when the handover began. */
  #turnsAtRelease: Turn[] = [];

  constructor(host: EntityHost, owned: OwnedShard) {
    this.host = host;
    this.owned = owned;
    this.feeds = new Feeds(host.clock, host.maxMessageBytes);
  }

  get number(): number {
    return this.owned.shard;
  }

  /** Whether this process certainly still owns the shard. Checks the clock. */
  get isValid(): boolean {
    try {
      this.owned.requireValid();
      return true;
    } catch {
      return false;
    }
  }

  /** Resolves when the shard has been released and its entities have closed, or when it is lost. */
  async serve(): Promise<void> {
    onAbort(this.owned.releasing, () => this.#release());
    onAbort(this.owned.signal, () => {
      this.#release();
      this.#emptied.resolve();
    });
    await this.#emptied.promise;
    this.feeds.close();
  }

  /**
   * Whether a call may begin. A handover waits for running turns, which may wait for other entities of a moving shard.
   * So an entity's call is still taken if one of those turns may depend on it.
   */
  admits([, , , , , chain, holdsUpMove]: CallInput): boolean {
    if (!this.isValid) return false;
    if (!this.isReleasing) return true;
    if (chain === undefined || this.entities.size === 0) return false;
    while (this.#turnsAtRelease.at(-1)?.isRunning === false) this.#turnsAtRelease.pop();
    return holdsUpMove === true || this.#turnsAtRelease.length > 0;
  }

  entityOf(key: string): Entity {
    return this.entities.get(key) ?? this.entities.getOrInsert(key, new Entity(key, this));
  }

  /** Forgets an entity that has closed. */
  remove(entity: Entity): void {
    this.entities.delete(entity.key);
    if (this.isReleasing && this.entities.size === 0) this.#emptied.resolve();
  }

  publish(entity: Entity, message: unknown): void {
    if (!this.isValid) return;
    this.feeds.publish(entity.key, encode(message));
    this.host.counts.published++;
    if (entity.turn === undefined && !this.isReleasing) this.host.becameIdle(entity);
  }

  #release(): void {
    this.isReleasing = true;
    for (const entity of this.entities.values()) {
      entity.refuseQueued();
      if (entity.turn === undefined) this.host.becameIdle(entity);
      else this.#turnsAtRelease.push(entity.turn);
    }
    if (this.entities.size === 0) this.#emptied.resolve();
  }
}
