/** Members that pass through a generator, heartbeats or a log on their way to a consumer. */
import { expect, it, vi } from 'vitest';
import { RoundRobin } from '../../src/entries/balancer.ts';
import { HealthGate } from '../../src/entries/balancer/layers.ts';
import { pause } from '../../src/entries/core.ts';
import { Heartbeats } from '../../src/entries/detector/heartbeats.ts';
import { heartbeatHealth } from '../../src/entries/health.ts';
import { balancedFetch } from '../../src/entries/http.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { rpcClient } from '../../src/entries/rpc.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { createTransport } from '../../src/entries/transport/custom.ts';
import { consumers } from './members/consumers.ts';
import { A, B, C, Scene } from './members/scene.ts';
import { stateMachine } from './members/sources.ts';

const startHeartbeats = (scene: Scene, id: string, more: object, transport = scene.transport(id)) =>
  scene.own(new Heartbeats({ ...scene.options, transport, gpid: scene.gpid(), ...more }));

it.each(Object.entries(consumers))('%s shares a generator, which ends with its last consumer', async (_, open) => {
  const scene = new Scene();
  const onEnd = vi.fn();
  const source = (async function* () {
    try {
      for (const list of [[A], [A, B], [A, C], [A, B, C], [A]]) {
        yield list;
        await pause(scene.clock, 10_000);
      }
    } finally {
      onEnd();
    }
  })();
  const namesOf = (...parts: { names(): readonly string[] }[]) => parts.map((part) => [...part.names()].sort().join());
  const [first, second] = [await open(source, scene), await open(source, scene)];
  await scene.run(11_000);
  const late = await open(source, scene);
  await scene.run(10);
  expect(namesOf(first, second, late)).toEqual(Array(3).fill(`${A},${B}`));
  await scene.settle(first.close());
  await scene.run(21_000 - scene.clock.now());
  expect(namesOf(second, late)).toEqual(Array(2).fill(`${A},${C}`));
  await scene.run(31_000 - scene.clock.now());
  expect(namesOf(second, late)).toEqual(Array(2).fill(`${A},${B},${C}`));
  await scene.settle(Promise.all([second.close(), late.close()]));
  await scene.run(41_000 - scene.clock.now());
  expect(onEnd).toHaveBeenCalledOnce();
});

it.each(['openMergeReplica', 'CausalBroadcast'])(
  '%s on the source of heartbeats keeps a suspected member, and drops a stopped one',
  async (name) => {
    const scene = new Scene();
    const heartbeats = startHeartbeats(scene, A, { members: [A, B, C] });
    const stopping = startHeartbeats(scene, C, { members: [A] });
    const source = heartbeats.endpoints();
    const part = scene.own(await consumers[name]!(source, scene));
    const cache = scene.own(await consumers['FleetCache']!(source, scene));
    await scene.runUntil(() => heartbeats.peer(B)?.condition === 'suspected');
    await scene.settle(stopping.stop());
    await scene.run(100);
    expect([part.names(), cache.names()]).toEqual([[A, B], [A]]);
  },
);

it.each([
  ['stores the names of a list as addresses', {}, { [A]: A, [B]: B }],
  ['stores them if the transport has the same address, or knows others', { [B]: B, c: C }, { [A]: A, [B]: B }],
  ['stores no address if the transport has another for a name', { [B]: 'http://b.example' }, { [A]: null, [B]: null }],
])('a log %s', async (_, known, addresses) => {
  const scene = new Scene();
  const options = { ...scene.options, journal: new MemoryJournal(), stateMachine, members: [A, B] };
  const node = scene.own(await RaftNode.open({ ...options, transport: scene.transport(A, A, known) }));
  expect(node.status().addresses).toEqual(addresses);
});

it.each([
  ['keeps the address that a transport has learned from a peer', 'with an address', undefined],
  ['dials a plain name if the peer has sent nothing', 'nothing', 'worker'],
  ['dials a plain name if the packets of the peer have no address', 'without an address', 'worker'],
])('an RPC client on a source %s', async (_, sent, address) => {
  const scene = new Scene();
  const transport = scene.transport(A);
  const heartbeats = startHeartbeats(scene, A, { members: ['worker'], log() {} }, transport);
  const send = (packet: Uint8Array) => (transport as ReturnType<typeof createTransport>).receive(packet);
  const own = sent === 'with an address' ? { address: 'http://worker.example' } : {};
  const worker = scene.own(createTransport({ id: 'worker', send, ...own }));
  if (sent !== 'nothing') startHeartbeats(scene, 'worker', { members: [A] }, worker);
  await scene.run(100);
  const unheard = (async function* () {
    yield ['worker'];
  })();
  scene.own(rpcClient({ transport, servers: sent === 'nothing' ? unheard : heartbeats.endpoints() }));
  await scene.run(100);
  expect(transport.status().peers.find(({ id }) => id === 'worker')?.address ?? undefined).toBe(address);
});

it('a health gate inside `balancedFetch` judges a renamed server by its new name', async () => {
  const scene = new Scene();
  const monitor = startHeartbeats(scene, A, { members: ['old', 'new'], log() {} });
  startHeartbeats(scene, 'new', { members: [A] });
  await scene.runUntil(() => monitor.peer('old')?.condition === 'suspected');
  const balancer = new HealthGate(new RoundRobin(), { source: heartbeatHealth(monitor) });
  const api = scene.own(balancedFetch({ servers: { old: B }, balancer }));
  const stateAs = (name: string) => (api.setServers({ [name]: B }), api.status()[0]!.state);
  expect(['old', 'new', 'old'].map(stateAs)).toEqual(['down', 'up', 'down']);
});

it("an RPC client keeps the transport's address for a server that a record lists with `null`", () => {
  const scene = new Scene();
  const transport = scene.transport(A, A, { b: B });
  scene.own(rpcClient({ transport, servers: { b: null } }));
  expect(transport.status().peers).toMatchObject([{ id: 'b', address: B }]);
});
