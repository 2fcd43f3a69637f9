import { FleetCache } from '../../../src/entries/cache/fleet.ts';
import { CausalBroadcast } from '../../../src/entries/clock/broadcast.ts';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { openRequests, type ReplicatedLog } from '../../../src/entries/host.ts';
import { openSession, withSessions } from '../../../src/entries/host/sessions.ts';
import { memberEndpoints, Membership } from '../../../src/entries/membership.ts';
import { counter } from '../../../src/entries/merge.ts';
import { openMergeReplica } from '../../../src/entries/merge/replica.ts';
import { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../src/entries/paxos.ts';
import { AsyncPrimaryBackupNode, PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { SessionReplica } from '../../../src/entries/session-token.ts';
import * as s from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { CommitNode, CommitOperator } from '../../../src/entries/transaction/commit.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { gpidOf } from '../../detector/heartbeats/any-message.ts';
import { noopStateMachine as stateMachine } from '../../host/log/house-scenes.ts';
import type { ClosingRows, Opened, Scene } from './scene.ts';

const data = Uint8Array.of(1);
const members = ['a', 'b'];
const shape = { sales: counter() };
const participant = { prepare: () => 'yes' as const, commit() {}, abort() {} };
const state = s.defineState(
  { count: s.counter() },
  { add: ({ count }) => count.add(1) },
  { total: ({ count }) => count.value },
);
const served = { state, onRequest: () => null };

function logCalls(part: Pick<ReplicatedLog, 'propose' | 'ready' | 'close'> & Partial<RaftNode>): Opened {
  const calls = {
    propose: () => part.propose(data),
    ready: () => part.ready!(),
    changeMembers: () => part.changeMembers!({ type: 'remove', member: 'z' }),
    ...(part.read && { read: () => part.read!() }),
    ...(part.lead && { lead: () => part.lead!() }),
    ...(part.transferLeadership && { transferLeadership: () => part.transferLeadership!('b') }),
  };
  return { part, calls, mayResolve: { snapshot: () => part.snapshot!(), drained: () => part.drained?.() } };
}

function stateCalls(part: s.StateClient<typeof state> | s.Replica<typeof state>): Opened {
  const calls = {
    command: () => part.state.add(),
    query: () => part.state.total(),
    clusterStatus: () => part.clusterStatus(),
    changeMembers: () => part.changeMembers({ type: 'remove', member: 'z' }),
    transferLeadership: () => part.transferLeadership('b'),
  };
  const watch = async (): Promise<void> => {
    for await (const total of part.watch('total')) void total;
  };
  // A leader answers its own `ask` by calling `onRequest`, which needs nothing that closes.
  return { part, calls, mayResolve: { watch, ask: () => part.ask(1) } };
}

async function primaryBackup(scene: Scene, Node: typeof PrimaryBackupNode | typeof AsyncPrimaryBackupNode) {
  const [store, peerStore] = scene.stores();
  const part = await scene.cluster<Opened['part']>((options) =>
    Node.open({ ...options, stateMachine, key: 'primary', store: options.transport.id === 'a' ? store : peerStore }),
  );
  return logCalls(part as never);
}

export default {
  RaftNode: async (scene) => logCalls(await scene.cluster((options) => RaftNode.open({ ...options, stateMachine }))),
  'RaftNode: alone': async (scene) => {
    const journal = scene.journal();
    return logCalls(await RaftNode.open({ ...scene.member('a'), journal, members: { a: null }, stateMachine }));
  },
  ZabNode: async (scene) =>
    logCalls((await scene.cluster((options) => ZabNode.open({ ...options, stateMachine }))) as never),
  MultiPaxosNode: async (scene) =>
    logCalls((await scene.cluster((options) => MultiPaxosNode.open({ ...options, stateMachine }))) as never),
  PrimaryBackupNode: (scene) => primaryBackup(scene, PrimaryBackupNode),
  'PrimaryBackupNode: with a lagging backup': async (scene) => {
    const [[store, peerStore], journal] = [scene.stores(), new MemoryJournal()];
    const common = { members: { a: null, b: null }, stateMachine, key: 'primary', maxLagMs: 1000 };
    const part = await PrimaryBackupNode.open({ ...common, journal: scene.journal(), ...scene.member('a'), store });
    scene.peer(await PrimaryBackupNode.open({ ...common, journal, ...scene.member('b'), store: peerStore }));
    await part.ready();
    if (part.status().leader !== 'a') await part.promote();
    journal.append = () => new Promise(() => {});
    part.propose(data).catch(() => {});
    return { part };
  },
  AsyncPrimaryBackupNode: (scene) => primaryBackup(scene, AsyncPrimaryBackupNode),
  async PaxosNode(scene) {
    const part = await scene.cluster((options) => PaxosNode.open(options));
    return { part, mayResolve: { propose: () => part.propose(data), learn: () => part.learn() } };
  },
  async RegisterNode(scene) {
    const part = await scene.cluster((options) => RegisterNode.open({ ...options, changes: { set: () => 1 } }));
    const calls = { change: () => part.change('k', 'set'), read: () => part.read('k'), delete: () => part.delete('j') };
    return { part, calls };
  },
  async CommitNode(scene) {
    const part = await scene.cluster(({ members: _, ...options }) => CommitNode.open({ ...options, participant }));
    return { part, calls: { commit: () => part.commit(scene.newId(), members), outcome: () => part.outcome('t') } };
  },
  async CommitOperator(scene) {
    const { members: _, ...options } = scene.server();
    scene.peer(await CommitNode.open({ ...options, participant }));
    const part = new CommitOperator(scene.transport(), { clock: scene.clock });
    return {
      part,
      calls: { report: () => part.report('b'), settle: () => part.settle('b', 't', 'aborted', 'a test') },
    };
  },
  async openSession(scene) {
    const options = { ...scene.member('a'), journal: scene.journal(), members: { a: null } };
    const node = scene.under(await RaftNode.open({ ...options, stateMachine: withSessions(stateMachine) }));
    await node.ready();
    const part = await openSession(node, { ...scene.options, keepAlive: true });
    return { part, calls: { propose: () => part.propose(data) } };
  },
  openRequests(scene) {
    scene.peer(openRequests(scene.transport('b').channel('c'), { ...scene.peerOptions, handler: scene.work }));
    const part = openRequests(scene.transport().channel('c'), scene.options);
    return { part, calls: { request: () => part.request('b', 1) } };
  },
  openReplica: async (scene) => stateCalls(await scene.cluster((options) => s.openReplica({ ...options, ...served }))),
  openReplicaOn: async (scene) =>
    stateCalls(
      (await scene.cluster(({ members, ...options }) =>
        s.openReplicaOn({ ...options, ...served }, (given) => MultiPaxosNode.open({ ...given, members })),
      )) as never,
    ),
  async openClient(scene) {
    scene.peer(await s.openReplica({ ...scene.server(), ...served }));
    return stateCalls(s.openClient({ ...scene.member('a'), members: ['b'], state }));
  },
  memberEndpoints(scene) {
    const part = memberEndpoints(scene.under(new Membership({ ...scene.member('a'), gpid: gpidOf(1, 1) })));
    return { part, mayResolve: { next: () => part.next() } };
  },
  async openMergeReplica(scene) {
    const part = await scene.cluster((options) => openMergeReplica({ ...options, shape }));
    part.data.sales.add(1);
    const calls = { write: () => part.data.sales.add(1), flush: () => part.flush(), ready: () => part.ready() };
    return { part, calls: { ...calls, setMembers: () => part.setMembers({ a: null, b: null }) } };
  },
  CausalBroadcast(scene) {
    scene.peer(new CausalBroadcast({ ...scene.member('b'), members }));
    const part = new CausalBroadcast({ ...scene.member('a'), members });
    return { part, calls: { send: () => part.send(1), setMembers: () => part.setMembers(members) } };
  },
  FleetCache(scene) {
    const options = { members, load: (key: string) => key };
    scene.peer(new FleetCache({ ttlMs: Infinity, ...scene.member('b'), ...options }));
    const part = new FleetCache({ ttlMs: Infinity, ...scene.member('a'), ...options });
    const fetch = () => Promise.all([...'123456'].map((key) => part.fetch(key)));
    return { part, calls: { delete: () => part.delete('1'), clear: () => part.clear() }, mayResolve: { fetch } };
  },
  Heartbeats(scene) {
    scene.peer(new Heartbeats({ ...scene.member('b'), gpid: gpidOf(2, 1) })).watch('a');
    const part = new Heartbeats({ ...scene.member('a'), gpid: gpidOf(1, 1) });
    const calls = { beatTo: () => part.beatTo('b'), report: () => part.report({ load: 1 }) };
    return { part, calls, mayResolve: { unwatch: () => part.unwatch('b'), progress: () => part.progress() } };
  },
  async Membership(scene) {
    scene.peer(new Membership({ ...scene.member('b'), gpid: gpidOf(2, 1) }));
    const part = new Membership({ ...scene.member('a'), gpid: gpidOf(1, 1) });
    await part.join(['b']);
    const calls = {
      join: () => part.join(['b']),
      query: () => part.query('q'),
      broadcast: () => part.broadcast('news'),
      setMetadata: () => part.setMetadata({ zone: 'a' }),
    };
    return { part, calls, mayResolve: { leave: () => part.leave() } };
  },
  SessionReplica({ clock }) {
    const positions = () => ({ state: { epoch: 0, index: 0 } });
    const part = new SessionReplica({ positions, onChange: () => () => {}, clock });
    return { part, calls: { run: () => part.run('1:state=0.1', () => {}) } };
  },
} satisfies ClosingRows;
