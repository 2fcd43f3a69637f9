// Rows for the parts that need no engine.
import { FleetCache } from '../../../src/entries/cache/fleet.ts';
import { CausalBroadcast } from '../../../src/entries/clock/broadcast.ts';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { Settings, memoryStore } from '../../../src/entries/coordination.ts';
import { openRequests, type StateMachine } from '../../../src/entries/host.ts';
import { openSession, withSessions } from '../../../src/entries/host/sessions.ts';
import { Membership } from '../../../src/entries/membership.ts';
import * as merge from '../../../src/entries/merge.ts';
import { RegisterNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import * as rpc from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { openEntities, type EntityContext } from '../../../src/entries/shards.ts';
import { defineState, map, orderedMap, queue } from '../../../src/entries/state.ts';
import { openTestState } from '../../../src/entries/state/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { memoryNodeOptions, noopStateMachine } from '../../host/log/house-scenes.ts';
import type { Trip, Trips, Value } from './rule.ts';

const encodingNetwork = (): MemoryNetwork => new MemoryNetwork({ codec: messagePackCodec() });
const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: 1 };
/** The state's types refuse `unknown`. */
type Stored = { readonly part: string };

const state = defineState(
  { plain: map<string, Stored>(), ordered: orderedMap<string, Stored>(), line: queue<Stored>() },
  {
    put({ plain, ordered, line }, value: Stored) {
      plain.set('k', value);
      ordered.set('k', value);
      line.push(value);
      return value;
    },
  },
  { get: ({ plain }) => plain.get('k'), getOrdered: ({ ordered }) => ordered.get('k'), all: ({ line }) => [...line] },
);

const service = rpc.defineService('values', { get: rpc.method({ output: rpc.type<Value>() }) });
const receiver = rpc.defineService('values', { put: rpc.method({ input: rpc.type<Value>() }) });

function overTransport({ keep }: Trip, server: rpc.RpcServer): Pick<rpc.RpcClient, 'service'> {
  const network = encodingNetwork();
  const client = keep(rpc.rpcClient({ transport: network.transport('client'), servers: ['server'] }));
  keep(server).listen(network.transport('server')); // closes first, so that it does not wait for a closed client
  return client;
}

function overHttp({ keep }: Trip, server: rpc.RpcServer): Pick<rpc.RpcClient, 'service'> {
  const handler = httpHandler(keep(server));
  return httpClient({ fetch: (path, init) => handler(new Request(`http://api${path as string}`, init)) });
}

const rpcTrips = (protocol: string, connect: typeof overHttp): Trips => ({
  async [`defineService method type implement: an input over ${protocol}`](trip) {
    const client = connect(trip, rpc.rpcServer({ services: [rpc.implement(receiver, { put: trip.see })] }));
    await client.service(receiver).put(trip.result());
  },
  async [`idempotencyKeys: an output over ${protocol}, and its repeat`](trip) {
    const keys = rpc.idempotencyKeys({ store: trip.keep(memoryStore()), owner: () => 'ann' });
    const services = [rpc.implement(service, { get: trip.result })];
    const { get } = connect(trip, rpc.rpcServer({ services, middleware: [keys], onError() {} })).service(service);
    const call = () => get(undefined, { metadata: { 'idempotency-key': 'k' } });
    trip.see(await call());
    await trip.read(call);
  },
});

/** Opens an entity, and returns the entities of its owner or of another process. */
async function openRooms(trip: Trip, caller: 'owner' | 'gateway') {
  const [store, network, layout] = [trip.keep(memoryStore()), encodingNetwork(), { name: 'rooms', count: 1 }];
  const options = (id: string) => ({ ...layout, transport: network.transport(id), onError() {} });
  const open = (_: string, { publish }: EntityContext<Value>) => ({
    put: trip.see,
    get: trip.result,
    publish: () => trip.write(publish),
  });
  const owner = trip.keep(await openEntities(store, { ...options('owner'), open }));
  if (caller === 'owner') return owner;
  return trip.keep(await openEntities<ReturnType<typeof open>, Value>(store, options(caller)));
}

const entityTrips = (caller: 'owner' | 'gateway'): Trips => ({
  async [`openEntities Entities: an argument from the ${caller}`](trip) {
    await trip.write((await openRooms(trip, caller)).get('k').put);
  },
  async [`openEntities: a result for the ${caller}`](trip) {
    await trip.read((await openRooms(trip, caller)).get('k').get);
  },
  async [`openEntities: a message for two subscribers in the ${caller}`](trip) {
    const rooms = await openRooms(trip, caller);
    const subscribers = [rooms.subscribe('k'), rooms.subscribe('k')];
    for (const events of subscribers) await events.next();
    await rooms.get('k').publish();
    for (const events of subscribers) trip.see(Reflect.get((await events.next()).value!, 'message'));
  },
});

/** The columns that a row leaves out, by title. */
export const EXCEPT = {
  // The codec does not know whether a schema restores the value, or whether the peer is written in TypeScript.
  'defineService method type implement: an input over HTTP': ['Date', 'class instance', 'object with toJSON', 'URL'],
  // Their types reject a declared `Buffer`.
  'RegisterNode: an argument, the value in a change function, and the result': ['Buffer'],
  'defineState map orderedMap queue openTestState: an argument, a result and a stored value': ['Buffer'],
};

export const inMemoryTrips: Trips = {
  ...rpcTrips('a transport', overTransport),
  ...rpcTrips('HTTP', overHttp),
  ...entityTrips('owner'),
  ...entityTrips('gateway'),
  async 'messagePackCodec: a value'(trip) {
    const bytes = await trip.write((value) => messagePackCodec().encode(value));
    trip.see(messagePackCodec().decode(bytes));
  },
  async 'openRequests: a request and its response'(trip) {
    const network = encodingNetwork();
    const [a, b] = ['a', 'b'].map((id) => trip.keep(openRequests(network.transport(id).channel('c'))));
    b!.serve((body) => body);
    trip.see(await trip.write((value) => a!.request('b', value)));
  },
  async 'CausalBroadcast: a value'(trip) {
    const [network, members, { promise, resolve, reject }] = [
      encodingNetwork(),
      ['a', 'b'],
      Promise.withResolvers<unknown>(),
    ];
    const open = (id: string) => new CausalBroadcast({ transport: network.transport(id), members, onError: reject });
    const [a, b] = members.map(open).map(trip.keep);
    b!.on('value', resolve);
    a!.send(trip.result());
    trip.see(await promise.catch(String));
  },
  async 'Membership: a query and its answer'(trip) {
    const member = trip.keep(new Membership({ transport: encodingNetwork().transport('a'), gpid }));
    member.answer('echo', (value) => value);
    trip.see((await trip.write((value) => member.query('echo', value))).answers.get('a'));
  },
  async 'FleetCache: a value, on the owner and on another member'(trip) {
    const [network, members] = [encodingNetwork(), ['a', 'b']];
    const open = (id: string) =>
      new FleetCache({ ttlMs: Infinity, transport: network.transport(id), members, load: trip.result });
    const caches = members.map(open).map(trip.keep);
    (await Promise.all(caches.map((cache) => cache.fetch('k')))).forEach(trip.see);
  },
  async 'RegisterNode: an argument, the value in a change function, and the result'(trip) {
    const changes = { set: (_: unknown, next: Value) => next, look: (old: Value) => (trip.see(old), trip.result()) };
    const node = trip.keep(await RegisterNode.open({ ...memoryNodeOptions('a'), changes }));
    trip.see(await trip.write((value) => node.change('k', 'set', value)));
    await node.change('k', 'look');
    await trip.read(() => node.read('k'));
  },
  async 'MergeState register multiRegister map: a value, on the writer and on another replica'(trip) {
    const shape = {
      one: merge.register<Value>(),
      many: merge.multiRegister<Value>(),
      byKey: merge.map(merge.register<Value>()),
    };
    const [a, b] = ['a', 'b'].map((id) => new merge.MergeState(shape, { id }));
    const { one, many, byKey } = a!.data;
    await trip.write((value) => [one, many, byKey.get('k')].forEach((register) => register.set(value)));
    b!.merge(a!.encode());
    for (const { data } of [a!, b!]) {
      await trip.read(() => data.one.get());
      await trip.read(() => data.many.get()[0]);
      await trip.read(() => data.byKey.get('k').get());
    }
  },
  async 'defineState map orderedMap queue openTestState: an argument, a result and a stored value'(trip) {
    await using member = await openTestState(state);
    trip.see(await trip.write((value) => member.state.put(value as Stored)));
    await trip.read(() => member.state.get());
    await trip.read(() => member.state.getOrdered());
    await trip.read(async () => (await member.state.all())[0]);
  },
  async 'withSessions openSession: a result, for a client on the node'(trip) {
    const machine: StateMachine<Value> = { ...noopStateMachine, apply: (all) => all.map(trip.result) };
    await using node = await RaftNode.open({ ...memoryNodeOptions('a'), stateMachine: withSessions(machine) });
    await node.ready();
    await using session = await openSession(node);
    trip.see(await session.propose(Uint8Array.of(1)));
  },
  async 'Settings: the initial value, before the first write'(trip) {
    const settings = await trip.write((initial) => new Settings(trip.keep(memoryStore()), 's', { initial }));
    await trip.read(async () => (await settings.get()).value);
  },
};
