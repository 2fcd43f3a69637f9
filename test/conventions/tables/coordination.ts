import { unlessAborted } from '../../../src/core/waiting/index.ts';
import * as c from '../../../src/entries/coordination.ts';
import { connectConsul } from '../../../src/entries/coordination/consul.ts';
import * as embedded from '../../../src/entries/coordination/embedded.ts';
import { etcdGateway } from '../../../src/entries/coordination/etcd-gateway.ts';
import { openEtcdServer } from '../../../src/entries/coordination/etcd-server.ts';
import { connectEtcd, type Fetch } from '../../../src/entries/coordination/etcd.ts';
import { connectNats } from '../../../src/entries/coordination/nats.ts';
import { connectStore, openStore } from '../../../src/entries/coordination/node.ts';
import { connectPostgres, type PostgresRow } from '../../../src/entries/coordination/postgres.ts';
import { connectRedis } from '../../../src/entries/coordination/redis.ts';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { connectZooKeeper } from '../../../src/entries/coordination/zookeeper.ts';
import { isQuorateError, type ReportOptions } from '../../../src/entries/core.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { Database } from '../../../src/entries/sql.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { Row, RowFixture, Tables, WaitCheck, BlockedCall } from '../table.ts';

type Store = c.CoordinationStore;
type Options = Parameters<BlockedCall['call']>[0];
type Call = (store: Store, options: Options) => Promise<unknown>;
type Open = (more: object, fixture: RowFixture, isSilent?: () => boolean) => Store | Promise<Store>;

const never = (signal?: AbortSignal | null): Promise<never> =>
  unlessAborted(new Promise<never>(() => {}), signal ?? undefined);

const freeAddress = async (): Promise<string> => `127.0.0.1:${(await freePorts(1))[0]!}`;

/** A fake HTTP server that responds until `isSilent` returns true. */
function fakeServer(answer: () => Response, isSilent?: () => boolean): { endpoints: string; fetch: Fetch } {
  return {
    endpoints: 'store.invalid',
    fetch: async (_, { signal }) => (isSilent?.() === true ? never(signal) : answer()),
  };
}

const onEtcd: Open = (more, { clock }, isSilent) =>
  connectEtcd({
    ...fakeServer(() => Response.json({ header: { revision: '1' } }), isSilent),
    clock,
    callTimeoutMs: 60_000,
    ...more,
  });

const onConsul: Open = (more, { clock }, isSilent) =>
  connectConsul({
    ...fakeServer(() => new Response('[]', { headers: { 'x-consul-index': '1' } }), isSilent),
    clock,
    ...more,
  });

const onPostgres: Open = (more, { clock }, isSilent) => {
  const query = async (): Promise<PostgresRow[]> => (isSilent?.() === true ? never() : [{ is_there: true, format: 1 }]);
  return connectPostgres({ query, clock, ...more });
};

const onSql: Open = (more, { clock }) =>
  sqlStore({ database: new Database({ dialect: 'postgres', connect: () => never() }), clock, ...more });

const networkOptions = ({ clock }: RowFixture) => ({ transport: new MemoryNetwork({ clock }).transport('a'), clock });
const members = { a: null, b: null };
const asClient: Open = (more, fixture) =>
  embedded.openStoreClient({ ...networkOptions(fixture), members: ['b'], ...more });
const asReplica: Open = (more, fixture) =>
  embedded.openStoreReplica({ ...networkOptions(fixture), journal: new MemoryJournal(), members, ...more });

/** A call on a store that does not answer. */
function unanswered(call: Call, open = onEtcd): WaitCheck {
  return {
    async prepare(fixture) {
      let isSilent = false;
      const store = await open({}, fixture, () => isSilent);
      isSilent = true;
      fixture.keep(store);
      return { call: (options) => call(store, options) };
    },
  };
}

/**
 * Like {@link unanswered}, but closes the store afterwards. The requested session or block is shared between calls, so
 * an abort does not cancel that request.
 */
const unansweredShared = (call: Call): WaitCheck =>
  unanswered((store, options) => call(store, options).finally(() => store.close()));

/** A call that is blocked by another process, which `hold` simulates. */
function blockedBy(hold: (store: Store) => Promise<() => unknown>, call: Call): WaitCheck {
  return {
    timesOut: 'timeout',
    async prepare({ clock, keep }) {
      const store = keep(c.memoryStore({ clock }));
      const answer = await hold(store);
      await new Promise(setImmediate); // lets background releases finish
      return { answer, call: (options) => call(store, options) };
    },
  };
}

function blockedByGrant(take: (store: Store) => Promise<c.Grant>, call: Call): WaitCheck {
  return blockedBy((store) => take(store).then((grant) => () => grant.release()), call);
}

const storeCalls: Readonly<Record<string, Call>> = {
  openSession: (store, options) => store.openSession(options),
  get: (store, options) => store.get('a', options),
  put: (store, options) => store.put('a', '', options),
  delete: (store, options) => store.delete('a', options),
  list: (store, options) => store.list('', options),
  previous: (store, options) => store.previous('', 5n, options),
  enqueue: (store, options) => store.enqueue('', 'a', '', options),
  untilGone: (store, options) => store.untilGone('a', options),
};

const waitsOf = (calls: Readonly<Record<string, Call>>, open?: Open): Record<string, WaitCheck> =>
  Object.fromEntries(Object.entries(calls).map(([name, call]) => [name, unanswered(call, open)]));
const skipped = (why: string, names = Object.keys(storeCalls)): Record<string, string> =>
  Object.fromEntries(names.map((name) => [name, why]));

const COVERED_BY_ETCD = 'the same store and EngineCalls as of connectEtcd';
const COVERED_BY_CREATE_STORE = 'passes onError and log to createStore';
const OPERATOR_METHODS = ['clusterStatus', 'changeMembers', 'transferLeadership'];
const MEMBER_METHODS = [...Object.keys(storeCalls), ...OPERATOR_METHODS, 'ready'];

/** Closes the engine and advances time, so that the session behind the resource acquired by `hold` is lost. */
function loseSession(
  hold: (store: Store, options: ReportOptions) => Promise<unknown>,
  reportsToStore = false,
): Required<Row>['fails'] {
  return async (options, { keep }) => {
    const clock = new VirtualClock();
    const engine = new MemoryEngine(clock);
    await hold(keep(c.createStore(engine, reportsToStore ? options : {})), options);
    await engine.close();
    await clock.run(6000);
  };
}

const inMemory = ({ keep }: RowFixture): Store => keep(c.memoryStore());
const lock = (store: Store, options?: Options): Promise<c.Grant> => new c.Mutex(store, 'a').lock(options);
const permits = (store: Store, options?: object): c.Semaphore => new c.Semaphore(store, 'a', 1, options);
const settings = (store: Store, more?: object): c.Settings<number> =>
  new c.Settings(store, 'a', { initial: 0, ...more });
const tasks = (store: Store, more?: object): c.Tasks => new c.Tasks(store, 'a', more);
const instance = { address: 'a:1' };

/** Connects to an unused local port. That is enough, because options are validated before connecting. */
const withoutServer = (connect: (address: string, more: object) => Promise<Store>): Row => ({
  async make(more) {
    try {
      return await connect(await freeAddress(), { callTimeoutMs: 20, ...more });
    } catch (error) {
      if (!isQuorateError(error, 'unavailable') && !isQuorateError(error, 'timeout')) throw error;
      return null;
    }
  },
  waits: skipped(COVERED_BY_ETCD),
  fails: COVERED_BY_CREATE_STORE,
});

export default {
  'quorate/coordination': {
    plain: `Fence HeldLocks SessionLostError conflictError notHeldError unavailableError`,
    rows: {
      createStore: {
        make: (more, { clock }) => c.createStore(new MemoryEngine(clock), more),
        waits: skipped('tried by connectEtcd: the engine follows the signal'),
        fails: loseSession((store) => store.openSession(), true),
      },
      memoryStore: {
        make: (more) => c.memoryStore(more),
        waits: skipped('waits only for its own process'),
        fails: COVERED_BY_CREATE_STORE,
      },
      Mutex: {
        make: (more, fixture) => new c.Mutex(inMemory(fixture), 'a', more),
        waits: {
          lock: blockedByGrant(lock, lock),
          run: blockedByGrant(lock, (store, options) => new c.Mutex(store, 'a').run(() => {}, options)),
          tryLock: unansweredShared((store, options) => new c.Mutex(store, 'a').tryLock(options)),
          holder: unanswered((store, options) => new c.Mutex(store, 'a').holder(options)),
        },
        fails: loseSession((store, options) => new c.Mutex(store, 'a', options).lock()),
      },
      QueueLock: { make: 'only recipes make it', waits: skipped('Mutex is one', ['lock', 'tryLock', 'run']) },
      ReadWriteLock: {
        make: (more, fixture) => new c.ReadWriteLock(inMemory(fixture), 'a', more),
        fails: loseSession((store, options) => new c.ReadWriteLock(store, 'a', options).read.lock()),
      },
      lockAll: {
        waits: { call: blockedByGrant(lock, (store, options) => c.lockAll([new c.Mutex(store, 'a')], options)) },
      },
      Semaphore: {
        make: (more, fixture) => permits(inMemory(fixture), more),
        waits: {
          acquire: blockedByGrant(
            (store) => permits(store).acquire(),
            (store, options) => permits(store).acquire(options),
          ),
          run: blockedByGrant(
            (store) => permits(store).acquire(),
            (store, options) => permits(store).run(() => {}, options),
          ),
          tryAcquire: unansweredShared((store, options) => permits(store).tryAcquire(options)),
        },
        fails: loseSession((store, options) => permits(store, options).acquire()),
      },
      Election: {
        make: (more, fixture) => new c.Election(inMemory(fixture), 'a', more),
        waits: {
          run: {
            ...unansweredShared((store, options) => new c.Election(store, 'a').run(() => {}, options)),
            outlivesClose: 'it resolves when the store has closed',
          },
          campaign: blockedByGrant(
            (store) => new c.Election(store, 'a').campaign(),
            (store, options) => new c.Election(store, 'a').campaign(options),
          ),
          leader: unanswered((store, options) => new c.Election(store, 'a').leader(options)),
        },
        fails: loseSession((store, options) => new c.Election(store, 'a', options).campaign()),
      },
      Barrier: {
        make: (more, fixture) => new c.Barrier(inMemory(fixture), 'a', 2, more),
        waits: {
          wait: blockedBy(
            async (store) => () => new c.Barrier(store, 'a', 2).wait(),
            (store, options) => new c.Barrier(store, 'a', 2).wait(options),
          ),
        },
        fails: 'has the places of a Mutex',
      },
      IdBlocks: {
        make: (more, fixture) => new c.IdBlocks(inMemory(fixture), 'a', more),
        waits: {
          take: unanswered((store, options) => new c.IdBlocks(store, 'a').take(options)),
          next: unansweredShared((store, options) => new c.IdBlocks(store, 'a').next(options)),
        },
      },
      NodeNumbers: {
        make: (more, fixture) => new c.NodeNumbers(inMemory(fixture), 'a', more),
        waits: { take: unansweredShared((store, options) => new c.NodeNumbers(store, 'a').take(options)) },
        fails: loseSession((store, options) => new c.NodeNumbers(store, 'a', options).take()),
      },
      Registry: {
        make: (more, fixture) => new c.Registry(inMemory(fixture), more).register('api', instance),
        waits: waitsOf({
          register: (store, options) => new c.Registry(store).register('api', instance, options),
          list: (store, options) => new c.Registry(store).list('api', options),
        }),
        fails: loseSession((store, options) => new c.Registry(store, options).register('api', instance)),
      },
      MemberRegistry: { waits: skipped('waits only for its own member', ['register', 'list']) },
      Settings: {
        make: (more, fixture) => settings(inMemory(fixture), more),
        waits: waitsOf({
          get: (store, options) => settings(store).get(options),
          set: (store, options) => settings(store).set(1, options),
          history: (store, options) => settings(store).history(options),
          rollback: (store, options) => settings(store).rollback(1, options),
        }),
        async fails(options, fixture) {
          const cache = { load: () => null, save: () => Promise.reject(new Error('the disk is full')) };
          const shared = settings(inMemory(fixture), { ...options, cache });
          await shared.set(1);
          await shared.get();
        },
      },
      Tasks: {
        make: (more, fixture) => tasks(inMemory(fixture), more),
        waits: {
          ...waitsOf({
            add: (store, options) => tasks(store).add('a', 1, options),
            get: (store, options) => tasks(store).get('a', options),
            failed: (store, options) => tasks(store).failed(options),
            retry: (store, options) => tasks(store).retry('a', options),
            remove: (store, options) => tasks(store).remove('a', options),
          }),
          work: 'its signal is the way to stop, after which it resolves',
        },
        async fails(options, fixture) {
          const queue = tasks(inMemory(fixture), options);
          await queue.add('a', 1);
          queue.work(() => Promise.reject(new Error('a bug'))).catch(() => {}); // rejects when the store closes
        },
      },
    },
  },
  'quorate/coordination/embedded': {
    plain: ``,
    rows: {
      storeStatus: { waits: { call: unanswered(embedded.storeStatus, asClient) } },
      listAt: { waits: { call: unanswered((store, options) => embedded.listAt(store, '', 1n, options), asClient) } },
      transact: {
        waits: { call: unanswered((store, options) => embedded.transact(store, { then: [] }, options), asClient) },
      },
      openStoreClient: {
        make: asClient,
        waits: { ...waitsOf(storeCalls, asClient), ...skipped('those of openClient', OPERATOR_METHODS) },
        fails: COVERED_BY_CREATE_STORE,
      },
      openStoreReplica: {
        make: asReplica,
        waits: skipped('the calls of openStoreClient, and ready of openReplica', MEMBER_METHODS),
        fails: COVERED_BY_CREATE_STORE,
      },
      openStoreReplicaOn: {
        make: (more, fixture) =>
          embedded.openStoreReplicaOn({ ...networkOptions(fixture), journal: new MemoryJournal(), ...more }, (given) =>
            RaftNode.open({ ...given, members }),
          ),
        waits: skipped('as openStoreReplica', MEMBER_METHODS),
        fails: COVERED_BY_CREATE_STORE,
      },
    },
  },
  'quorate/coordination/node': {
    plain: ``,
    rows: {
      connectStore: {
        make: async (more) => connectStore({ members: { a: await freeAddress() }, ...more }),
        protects: ['secret', 'tls'],
        waits: { ...skipped('as openStoreClient'), ...skipped('those of connect', [...OPERATOR_METHODS, 'backUp']) },
        fails: COVERED_BY_CREATE_STORE,
      },
      openStore: {
        make: async (more, { folder }) =>
          openStore({ id: 'a', members: { a: await freeAddress() }, directory: folder(), ...more }),
        protects: ['secret', 'tls', 'encryption'],
        waits: skipped('as openStoreReplica', MEMBER_METHODS),
        fails: COVERED_BY_CREATE_STORE,
      },
    },
  },
  'quorate/coordination/etcd': {
    plain: ``,
    rows: {
      connectEtcd: {
        make: onEtcd,
        protects: ['password', 'tls'],
        waits: waitsOf(storeCalls),
        fails: COVERED_BY_CREATE_STORE,
      },
    },
  },
  'quorate/coordination/etcd-gateway': {
    plain: ``,
    rows: {
      etcdGateway: {
        make: async (more, fixture) => etcdGateway(fixture.keep(await asClient({}, fixture)), more),
        protects: ['token'],
      },
    },
  },
  'quorate/coordination/etcd-server': {
    plain: ``,
    rows: {
      openEtcdServer: {
        make: async (more, fixture) =>
          openEtcdServer(fixture.keep(await asReplica({}, fixture)) as embedded.StoreMember, {
            listen: { host: '127.0.0.1', port: 0 },
            ...more,
          }),
        protects: ['token', 'tls'],
        fails: 'as openGrpcServer, which gets onError and log',
      },
    },
  },
  'quorate/coordination/consul': {
    plain: ``,
    rows: {
      connectConsul: {
        make: onConsul,
        protects: ['token', 'tls'],
        waits: waitsOf(storeCalls, onConsul),
        fails: COVERED_BY_CREATE_STORE,
      },
    },
  },
  'quorate/coordination/zookeeper': {
    plain: ``,
    rows: {
      connectZooKeeper: {
        ...withoutServer((servers, more) => connectZooKeeper({ servers, ...more })),
        protects: ['password', 'tls'],
      },
    },
  },
  'quorate/coordination/redis': {
    plain: ``,
    rows: {
      connectRedis: {
        ...withoutServer((address, more) => connectRedis({ url: `redis://${address}`, ...more })),
        protects: ['password', 'tls'],
      },
    },
  },
  'quorate/coordination/nats': {
    plain: ``,
    rows: {
      connectNats: {
        ...withoutServer((servers, more) => connectNats({ servers, ...more })),
        protects: ['token', 'password', 'tls'],
      },
    },
  },
  'quorate/coordination/postgres': {
    plain: ``,
    rows: {
      connectPostgres: {
        make: onPostgres,
        protects: ['tls'],
        waits: waitsOf(storeCalls, onPostgres),
        fails: COVERED_BY_CREATE_STORE,
      },
    },
  },
  'quorate/coordination/sql': {
    plain: ``,
    rows: { sqlStore: { make: onSql, waits: waitsOf(storeCalls, onSql), fails: COVERED_BY_CREATE_STORE } },
  },
} satisfies Tables;
