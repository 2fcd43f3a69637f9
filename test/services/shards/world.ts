import type { CoordinationStore } from '../../../src/entries/coordination.ts';
import { openShards, type Shards, type ShardsOptions } from '../../../src/entries/shards.ts';
import { Owners } from '../coordination/owners.ts';

export const never = (): Promise<never> => new Promise(() => {});

/** Processes that share four shards. */
export class World extends Owners {
  readonly errors: unknown[] = [];

  join(id: string, options: Partial<ShardsOptions> = {}, store: CoordinationStore = this.open()): Promise<Shards> {
    const onError = (error: unknown): void => void this.errors.push(error);
    return openShards(store, { name: 'rooms', count: 4, id, ttlMs: 3000, drainMs: 1000, onError, ...options });
  }

  /** Advances the clock until the process owns `count` shards. */
  untilOwns(shards: Shards, count: number): Promise<void> {
    return this.until(() => shards.status().owned.length === count);
  }
}

/** Returns a key that hashes to the given shard. */
export function keyIn(shards: Shards, shard: number): string {
  for (let n = 0; ; n++) if (shards.shardOf(`room ${n}`) === shard) return `room ${n}`;
}
