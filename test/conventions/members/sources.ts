import { MemberRegistry, memoryStore, Registry } from '../../../src/entries/coordination.ts';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { dnsEndpoints } from '../../../src/entries/health/node.ts';
import type { LogNode } from '../../../src/entries/host.ts';
import { kubernetesEndpoints } from '../../../src/entries/kubernetes.ts';
import { memberEndpoints, Membership } from '../../../src/entries/membership.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { FakeDns } from '../../traffic/health/fake-dns.ts';
import { MockApi, slice } from '../../traffic/kubernetes/mock-api.ts';
import { A, B, C, namesIn, type Scene, type SourceRow } from './scene.ts';

export const stateMachine = { apply: (commands: readonly unknown[]) => commands.map(() => null) };

const ipOf = (name: string): string => name.split(':')[0]!;

async function joinGroup(scene: Scene, name: string): Promise<Membership> {
  const member = scene.own(new Membership({ ...scene.options, transport: scene.transport(name), gpid: scene.gpid() }));
  await scene.settle(member.join({ [A]: A }));
  return member;
}

async function openLog(scene: Scene, open: (options: never) => Promise<LogNode>): Promise<SourceRow> {
  const start = async (id: string, members?: readonly string[]): Promise<LogNode> => {
    const options = { clock: scene.clock, onError() {}, journal: new MemoryJournal(), stateMachine };
    return scene.own(await open({ ...options, transport: scene.transport(id), ...(members && { members }) } as never));
  };
  const nodes = [await start(A, [A, B]), await start(B, [A, B]), await start(C)];
  await scene.settle(nodes[0]!.ready());
  const leader = (): LogNode => nodes.find((node) => node.status().id === nodes[0]!.status().leader)!;
  return {
    source: nodes[0]!.endpoints(),
    add: () => leader().changeMembers({ type: 'add', member: { id: C, address: C }, role: 'learner' }),
    remove: () => leader().changeMembers({ type: 'remove', member: C }),
  };
}

/** Each source of members, by the name of the export that gives it. */
export const sources: Record<string, (scene: Scene) => SourceRow | Promise<SourceRow>> = {
  dnsEndpoints({ options }) {
    const resolver = new FakeDns();
    const list = (...names: string[]) => (resolver.a = names.map((name) => ({ address: ipOf(name), ttl: 1 })));
    list(A, B);
    const source = dnsEndpoints({ ...options, name: 'api.example.com', port: 80, resolver, minIntervalMs: 1000 });
    return { source, add: () => list(A, B, C), remove: () => list(A, B) };
  },
  kubernetesEndpoints(scene) {
    const api = Object.assign(new MockApi(), { items: [slice('a', [A, B].map(ipOf))] });
    const list = (...names: string[]) => api.emit('MODIFIED', slice('a', names.map(ipOf)));
    const source = kubernetesEndpoints(scene.own(api.client()), { service: 'stock' });
    return { source, add: () => list(A, B, C), remove: () => list(A, B) };
  },
  async Registry(scene) {
    const registry = new Registry(scene.own(memoryStore(scene.options)));
    for (const address of [A, B]) await scene.settle(registry.register('api', { address }));
    let third: { deregister(): Promise<void> };
    return {
      source: registry.endpoints('api', { graceMs: 0 }),
      add: async () => (third = await registry.register('api', { address: C })),
      remove: () => third.deregister(),
    };
  },
  async memberEndpoints(scene) {
    const [first] = [await joinGroup(scene, A), await joinGroup(scene, B)];
    let third: Membership;
    return {
      source: memberEndpoints(first),
      add: async () => (third = await joinGroup(scene, C)),
      remove: () => third.close(),
    };
  },
  async MemberRegistry(scene) {
    const [first, second] = [
      new MemberRegistry(await joinGroup(scene, A)),
      new MemberRegistry(await joinGroup(scene, B)),
    ];
    await scene.settle(Promise.all([first.register('api', { address: A }), second.register('api', { address: B })]));
    let third: { deregister(): Promise<void> };
    return {
      source: first.endpoints('api'),
      add: async () => (third = await second.register('api', { address: C })),
      remove: () => third.deregister(),
    };
  },
  Heartbeats(scene) {
    const start = (id: string, transport = scene.transport(id)): Heartbeats =>
      scene.own(new Heartbeats({ ...scene.options, transport, gpid: scene.gpid(), members: [A, B], watchAll: true }));
    const [first] = [start(A), start(B)];
    let third: Heartbeats;
    return { source: first.endpoints(), add: () => (third = start(C)), remove: () => third.stop() };
  },
  RaftNode: (scene) => openLog(scene, (options) => RaftNode.open(options)),
  MultiPaxosNode: (scene) => openLog(scene, (options) => MultiPaxosNode.open(options)),
  ZabNode: (scene) => openLog(scene, (options) => ZabNode.open(options)),
};

/** The exports that give a source and need no row, by reason. */
const EXEMPT = {
  'it is the class that a function with a row returns': 'DnsEndpoints KubernetesEndpoints',
  'it inherits `endpoints` from the class that `RaftNode` extends': 'PrimaryBackupNode',
};

export const sourceNames = namesIn(sources, EXEMPT);
