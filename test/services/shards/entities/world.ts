import { messagePackCodec } from '../../../../src/entries/codec.ts';
import type { CoordinationStore } from '../../../../src/entries/coordination.ts';
import { openEntities, type EntitiesOptions, type EntityContext } from '../../../../src/entries/shards.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { shardOf } from '../../../../src/services/shards/layout.ts';
import { Owners } from '../../coordination/owners.ts';

const COUNT = 4;
const codec = messagePackCodec();

/** The place where a method runs. */
export interface Place {
  readonly id: string;
  readonly key: string;
  readonly context: EntityContext<unknown>;
}

/** An entity whose `run` calls the test's function of that name. */
export interface Room {
  run(name: string, ...args: unknown[]): unknown;
  place(): string;
  publish(...messages: unknown[]): void;
}

type Options = Partial<EntitiesOptions<Room, unknown>>;

/** Processes that share entities, on a network with a latency of 1 ms. */
export class World extends Owners {
  deliveredBytes = 0;
  readonly network = new MemoryNetwork({
    clock: this.clock,
    latencyMs: 1,
    codec: {
      encode: (value) => codec.encode(value),
      decode: (bytes) => ((this.deliveredBytes += bytes.length), codec.decode(bytes)),
    },
  });
  readonly errors: unknown[] = [];
  /** Each open and close, such as `a opens lobby`. */
  readonly log: string[] = [];
  readonly scripts: Record<string, (place: Place, ...args: never[]) => unknown> = {};
  readonly contexts: EntityContext<unknown>[] = [];

  async start(id: string, options: Options = {}, store: CoordinationStore = this.open()) {
    const transport = options.transport ?? this.network.transport(id);
    const rooms = await openEntities<Room & { key?: string }, unknown>(store, {
      name: 'rooms',
      count: COUNT,
      transport,
      ttlMs: 3000,
      onError: (error) => void this.errors.push(error),
      open: async (key, context) => {
        await this.scripts['open']?.({ id, key, context });
        this.log.push(`${id} opens ${key}`);
        this.contexts.push(context);
        return {
          key,
          run: (name, ...args) => this.scripts[name]!({ id, key, context }, ...(args as never[])),
          place: () => id,
          publish: (...messages) => messages.forEach(context.publish),
        };
      },
      close: async ({ key }, reason) => {
        await this.scripts['close']?.({ id, key: key!, context: undefined as never });
        this.log.push(`${id} closes ${key}: ${reason}`);
      },
      ...options,
    });
    await this.run(200);
    return Object.assign(rooms, { transport });
  }

  /** Starts a process that owns nothing. */
  gateway(id = 'web', options: Options = {}) {
    return this.start(id, { ...options, open: undefined as never });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }
}

/** The `n`th key of a shard. */
export function keyIn(shard: number, n = 0): string {
  for (let index = 0; ; index++) if (shardOf(`k${index}`, COUNT) === shard && n-- === 0) return `k${index}`;
}

/** An owner `a`, and a gateway `web`. */
export async function setUp(options: Options = {}) {
  const world = new World();
  return { world, a: await world.start('a', options), web: await world.gateway('web', options) };
}
