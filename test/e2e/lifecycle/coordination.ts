import { expect } from 'vitest';
import { z } from 'zod';
import { Election, Registry, Settings, type CoordinationStore, type Grant } from 'quorate/coordination';
import { openShards } from 'quorate/shards';
import type { Deployment, Instance, World } from './deployment.ts';

/** The store that the processes share, with helpers that wait on its real or virtual clock. */
export interface StoreBackend extends AsyncDisposable {
  connect(isPartitioned: () => boolean): CoordinationStore | Promise<CoordinationStore>;
  settle<Result>(promise: Promise<Result>): Promise<Result>;
  eventually(check: () => Promise<void>): Promise<void>;
}

const SHARDS = 12;
const schemaV1 = z.object({ price: z.number() });
const schemaV2 = schemaV1.extend({ shipping: z.number().default(5) });

const settingsOf = (store: CoordinationStore, version: number) =>
  new Settings(store, 'shop', {
    initial: { price: 0 },
    check: (value) => (version > 1 ? schemaV2 : schemaV1).parse(value),
  });

/** One grant of the leadership or of a shard. */
type Term = Pick<Grant, 'token' | 'signal'> & { readonly id: string };

/**
 * Starts a server that registers itself, watches the settings, campaigns and owns shards. Returns its shutdown
 * function.
 */
async function serve(store: CoordinationStore, { id, version, address }: Instance, model: Model) {
  const stop = new AbortController();
  const { signal } = stop;
  const follow = async () => {
    for await (const { value } of settingsOf(store, version).watch({ signal })) model.settings.set(id, value);
  };
  const lead = new Election(store, 'scheduler').run((grant) => model.grant('leader', id, grant), { signal });
  const loops = Promise.allSettled([follow(), lead]);
  const registration = await new Registry(store).register('api', { address: hostOf(address) });
  const shards = await openShards(store, {
    name: 'rooms',
    count: SHARDS,
    id,
    run: (owned) => model.grant(owned.shard, id, owned),
  });
  return async () => {
    stop.abort();
    await Promise.all([loops, registration.deregister(), shards.close()]);
  };
}

const hostOf = (address: string) => address.replace('.', '-');

class Model {
  readonly settings = new Map<string, unknown>();
  readonly terms = new Map<number | 'leader', Term>();
  readonly overlaps: string[] = [];

  grant(resource: number | 'leader', id: string, { token, signal }: Omit<Term, 'id'>): void {
    const last = this.terms.get(resource);
    if (last && (!last.signal.aborted || last.token >= token)) this.overlaps.push(`${resource}: ${last.id} and ${id}`);
    this.terms.set(resource, { id, token, signal });
  }
}

/**
 * The model: exactly the reachable servers are registered and have the latest settings. One server leads, the shards
 * are spread evenly, and no two terms overlap.
 */
export async function deploy(world: World, backend: StoreBackend): Promise<Deployment> {
  const admin = await backend.connect(() => false);
  const running = new Map<string, Instance & { end(isCrash: boolean): Promise<void> }>();
  /** Servers that could not start because the store was unreachable. They are retried, as a supervisor would. */
  const waiting = new Set<Instance>();
  const model = new Model();
  let [price, keys] = [0, 0];

  async function start(instance: Instance): Promise<void> {
    if (world.isolated.has(instance.id)) return void waiting.add(instance);
    waiting.delete(instance);
    let isDead = false;
    const store = await backend.connect(() => isDead || world.isolated.has(instance.id));
    const shutDown = await backend.settle(serve(store, instance, model));
    const end = async (isCrash: boolean) => {
      running.delete(instance.id);
      isDead = isCrash;
      if (!isCrash) await backend.settle(shutDown());
      await backend.settle(store.close());
    };
    running.set(instance.id, { ...instance, end });
  }

  async function compare(): Promise<void> {
    const servers = [...running.values()].filter(({ id }) => !world.isolated.has(id));
    const listed = await new Registry(admin).list('api');
    expect(listed.map(({ address }) => address)).toEqual(servers.map(({ address }) => hostOf(address)).sort());
    const held = [...model.terms].filter(([, { signal }]) => !signal.aborted);
    expect([held.length, model.overlaps]).toEqual([SHARDS + 1, []]);
    for (const { id, version } of servers) {
      expect(model.settings.get(id)).toEqual(version > 1 ? { price, shipping: 5 } : { price });
      const owned = held.filter(([resource, term]) => resource !== 'leader' && term.id === id);
      expect(Math.abs(owned.length - SHARDS / servers.length)).toBeLessThan(1);
    }
  }

  return {
    start,
    stop: (id) => running.get(id)!.end(false),
    crash: (id) => running.get(id)!.end(true),
    discover: async () => {}, // the registry provides discovery
    async work() {
      for (const instance of waiting) await start(instance);
      await settingsOf(admin, 1).set({ price: ++price });
      keys = (await admin.list('')).entries.length;
    },
    verify: () => backend.eventually(compare),
    // 20 previous versions of the settings are kept.
    verifyBounds: () => expect(keys).toBeLessThan(25 + SHARDS + 3 * running.size),
    async [Symbol.asyncDispose]() {
      for (const server of running.values()) await server.end(false);
      await admin.close();
      await backend[Symbol.asyncDispose]();
    },
  };
}
