import { memoryStore } from '../../../src/entries/coordination.ts';
import { defineService, method } from '../../../src/entries/rpc.ts';
import { openEntities, openShards, shardClient, type Shards } from '../../../src/entries/shards.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { silentStore } from '../silent-store.ts';
import type { RowFixture, Tables } from '../table.ts';

const LAYOUT = { name: 'rooms', count: 2 };

const service = defineService('rooms', { say: method() });

/** Opens shards that no process owns. */
const ownerless = async ({ clock, keep }: RowFixture) =>
  keep(await openShards(keep(memoryStore({ clock })), { ...LAYOUT, owns: false }));

const clientOf = (shards: Shards, more: object = {}) =>
  shardClient(shards, { transport: new MemoryNetwork().transport('gateway'), ...more });

const entityOptions = ({ clock, keep }: RowFixture) => ({
  ...LAYOUT,
  transport: keep(new MemoryNetwork({ clock }).transport('a')),
});

export default {
  'quorate/shards': {
    plain: `implementSharded`,
    rows: {
      openShards: {
        make: (more, { keep }) => openShards(keep(memoryStore()), { ...LAYOUT, ...more }),
        waits: {
          call: {
            prepare({ clock, keep }) {
              const store = keep(silentStore(clock));
              return { call: (options) => openShards(store, { ...LAYOUT, ...options }) };
            },
          },
          ownerOf: {
            timesOut: 'timeout',
            async prepare(fixture) {
              const shards = await ownerless(fixture);
              return { call: (options) => shards.ownerOf('key', options) };
            },
          },
        },
        async fails(options, { keep }) {
          const run = () => Promise.reject(new Error('a bug'));
          keep(await openShards(keep(memoryStore()), { ...LAYOUT, run, ...options }));
        },
      },
      openEntities: {
        make: (more, fixture) =>
          openEntities(fixture.keep(memoryStore()), { ...entityOptions(fixture), open: () => ({}), ...more }),
        waits: {
          call: {
            prepare(fixture) {
              const [store, rest] = [fixture.keep(silentStore(fixture.clock)), entityOptions(fixture)];
              return { call: (options) => openEntities(store, { ...rest, ...options }) };
            },
          },
          get: {
            timesOut: 'timeout',
            async prepare(fixture) {
              const { clock, keep } = fixture;
              const rooms = keep(
                await openEntities<{ say(): void }>(keep(memoryStore({ clock })), entityOptions(fixture)),
              );
              return { call: (options) => rooms.get('key', options).say() };
            },
          },
        },
        async fails(options, fixture) {
          const open = () => ({ say: () => Promise.reject(new Error('a bug')) });
          const rooms = await openEntities(fixture.keep(memoryStore()), {
            ...entityOptions(fixture),
            open,
            ...options,
          });
          await fixture
            .keep(rooms)
            .get('key')
            .say()
            .catch(() => {});
        },
      },
      shardClient: {
        async make(more, fixture) {
          const shards = await ownerless(fixture);
          await shards.close(); // open shards keep the process alive
          return clientOf(shards, more);
        },
        waits: {
          service: {
            timesOut: 'timeout',
            async prepare(fixture) {
              const { say } = fixture.keep(clientOf(await ownerless(fixture))).service(service);
              return { call: (options) => say('key', undefined, options) };
            },
          },
        },
      },
    },
  },
} satisfies Tables;
