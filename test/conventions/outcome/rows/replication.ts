import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { memoryStore } from '../../../../src/entries/coordination.ts';
import { openStoreReplica, transact } from '../../../../src/entries/coordination/embedded.ts';
import { openRequests, type ReplicatedLog } from '../../../../src/entries/host.ts';
import { LeaderRoute, openSession, withSessions } from '../../../../src/entries/host/sessions.ts';
import { openJobsReplica } from '../../../../src/entries/jobs/embedded.ts';
import { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../../src/entries/paxos.ts';
import { AsyncPrimaryBackupNode, PrimaryBackupNode } from '../../../../src/entries/primary-backup.ts';
import { RaftNode } from '../../../../src/entries/raft.ts';
import { counter, defineState, openClient, openReplica } from '../../../../src/entries/state.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { memorySegmentFiles, openStreamsReplica } from '../../../../src/entries/stream/embedded.ts';
import { CommitNode, paxosCommit, twoPhaseCommit } from '../../../../src/entries/transaction/commit.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../../src/entries/zab.ts';
import { NotLeaderError } from '../../../../src/host/log/log-errors.ts';
import { noopStateMachine } from '../../../host/log/house-scenes.ts';
import type { Row, Scene, Table } from '../driver.ts';
import { CLOSED, ENGINE_FAULTS, LOCK_LOST, REFUSED } from '../faults.ts';
import type { Trial } from '../trial.ts';

const IDS = ['a', 'b', 'c'];
const COMMAND = Uint8Array.of(1);

/** Three members, one millisecond apart. The steps of a call are its first milliseconds, and then longer periods. A refusal is a partition. */
class Cluster {
  readonly network: MemoryNetwork;
  readonly #trial: Trial;

  constructor(trial: Trial) {
    this.#trial = trial;
    this.network = new MemoryNetwork({ clock: trial.clock, latencyMs: 1 });
  }

  open<Node extends { close(): unknown }>(open: (options: NodeOptions) => Promise<Node>): Promise<Node[]> {
    return Promise.all(IDS.map(async (id) => this.#trial.keep(await open(this.optionsOf(id)))));
  }

  optionsOf(id: string) {
    const members = Object.fromEntries(IDS.map((member) => [member, null]));
    const parts = { transport: this.network.transport(id), journal: new MemoryJournal(), members };
    return { ...parts, ...this.#trial.options, callTimeoutMs: 3000 };
  }

  /** @param isolated - the node that the partition cuts off */
  scene(isolated: string, call: (options: { signal: AbortSignal }) => Promise<unknown>, view: () => unknown): Scene {
    const trial = this.#trial;
    const others = [...IDS, 'client'].filter((id) => id !== isolated);
    trial.onOutage(() => {
      for (const id of others) this.network.disconnect(isolated, id);
      return () => others.forEach((id) => this.network.connect(isolated, id));
    });
    const timedCall = (): Promise<unknown> => {
      const tick = (): void => {
        trial.step(() => {}).catch(() => {});
        if (!trial.hasStruck) cancel = trial.clock.after(2 ** Math.max(trial.steps - 10, 0), tick);
      };
      let cancel = trial.clock.after(0, tick);
      return call({ signal: trial.signal }).finally(() => cancel());
    };
    return [timedCall, view];
  }
}

type NodeOptions = ReturnType<Cluster['optionsOf']>;
type Log = Required<Pick<ReplicatedLog, 'ready' | 'propose' | 'changeMembers' | 'close' | 'status'>>;
type OpenLog<Node> = (options: NodeOptions & { stateMachine: typeof noopStateMachine }) => Promise<Node>;

/** Calls the leader of a log, or a follower. The view shows the commands and the members. */
const onLog =
  <Node extends Log>(
    open: (trial: Trial) => OpenLog<Node>,
    call: (node: Node, options: { signal: AbortSignal }) => Promise<unknown>,
    { onFollower = false } = {},
  ): Row =>
  async (trial) => {
    const [cluster, openLog] = [new Cluster(trial), open(trial)];
    const stateMachine = {
      ...noopStateMachine,
      apply: (all: readonly unknown[]) => all.map(() => void trial.writes++),
    };
    const nodes = await cluster.open((options) => openLog({ ...options, stateMachine }));
    await Promise.all(nodes.map((node) => node.ready()));
    await sleepInBackground(trial.clock, 1000);
    const { leader } = nodes[0]!.status();
    const node = trial.subject(nodes.find((one) => (one.status().id === leader) !== onFollower)!);
    const view = (): unknown => [trial.writes > 0, nodes.map((one) => one.status().members.length)];
    return cluster.scene(leader!, (options) => call(node, options), view);
  };

const raft = (): OpenLog<RaftNode> => (options) => RaftNode.open({ ...options, forwardProposals: true });
const zab = (): OpenLog<ZabNode> => (options) => ZabNode.open(options);
const multiPaxos = (): OpenLog<MultiPaxosNode> => (options) => MultiPaxosNode.open(options);
const recordOf = ({ clock }: Trial) => ({ store: memoryStore({ clock }), key: 'primary', newCluster: true });
const primaryBackup =
  (trial: Trial, record = recordOf(trial)): OpenLog<PrimaryBackupNode> =>
  (options) =>
    PrimaryBackupNode.open({ ...options, ...record });
const asyncPrimaryBackup =
  (trial: Trial, record = recordOf(trial)): OpenLog<AsyncPrimaryBackupNode> =>
  (options) =>
    AsyncPrimaryBackupNode.open({ ...options, ...record });

type Options = { signal: AbortSignal };
const propose = (node: Log, options: Options): Promise<unknown> => node.propose(COMMAND, options);
const removeFollower = (node: Log, options: Options): Promise<void> =>
  node.changeMembers({ type: 'remove', member: IDS.find((id) => id !== node.status().id)! }, options);

const state = defineState(
  { count: counter() },
  { add: ({ count }) => count.add(1) },
  { get: ({ count }) => count.value },
);

/** Calls a replicated state through a client, and cuts off the leader. */
const onState =
  (
    call: (client: ReturnType<typeof openClient<typeof state>>, options: Options, leader: string) => Promise<unknown>,
  ): Row =>
  async (trial) => {
    const cluster = new Cluster(trial);
    const replicas = await cluster.open((options) => openReplica({ ...options, state }));
    const { transport, clock, callTimeoutMs, log } = cluster.optionsOf('client');
    const client = trial.subject(openClient({ transport, members: IDS, state, clock, callTimeoutMs, log }));
    await Promise.all(replicas.map((replica) => replica.ready()));
    await client.with({}).add();
    const leader = replicas[0]!.node.status().leader!;
    const own = replicas[IDS.indexOf(leader)]!;
    const view = async (): Promise<unknown> => [
      await own.with({ reads: 'local' }).get(),
      replicas.map(({ node }) => node.status().members.length),
    ];
    return cluster.scene(leader, (options) => call(client, options, leader), view);
  };

const commitOn =
  (protocol: () => NonNullable<Parameters<typeof CommitNode.open>[0]['protocol']>): Row =>
  async (trial) => {
    const cluster = new Cluster(trial);
    const participant = { prepare: () => 'yes' as const, commit: () => void trial.writes++, abort() {} };
    const [node] = await cluster.open(({ members: _, ...options }) =>
      CommitNode.open({ ...options, participant, protocol: protocol() }),
    );
    await sleepInBackground(trial.clock, 1000);
    trial.subject(node!);
    return cluster.scene(
      'a',
      (options) => node!.commit('t', IDS, options),
      () => trial.writes,
    );
  };

const onRegisters =
  (call: (node: RegisterNode<{ set: () => number }>, options: Options) => Promise<unknown>): Row =>
  async (trial) => {
    const cluster = new Cluster(trial);
    const [node, other] = await cluster.open((options) => RegisterNode.open({ ...options, changes: { set: () => 1 } }));
    await trial.subject(node!).change('old', 'set');
    return cluster.scene(
      'a',
      (options) => call(node!, options),
      () => Promise.all([other!.read('old'), other!.read('new')]),
    );
  };

export const clusters: Table = {
  faults: [REFUSED, LOCK_LOST, CLOSED],
  rows: {
    'LeaderLogNode.propose': onLog(raft, propose),
    'LeaderLogNode.propose, on a follower': onLog(raft, propose, { onFollower: true }),
    'LeaderLogNode.propose, on Zab': onLog(zab, propose),
    'LeaderLogNode.propose, on primary-backup': onLog(primaryBackup, propose),
    'LeaderLogNode.changeMembers': onLog(raft, removeFollower),
    'Leadership.send': onLog(raft, async (node) => (await node.lead()).send(COMMAND)),
    'MultiPaxosNode.propose': onLog(multiPaxos, propose),
    'MultiPaxosNode.changeMembers': onLog(multiPaxos, removeFollower),
    'PrimaryBackupNode.changeMembers': onLog(primaryBackup, removeFollower),
    'PrimaryBackupNode.promote': async (trial) => {
      const [cluster, record] = [new Cluster(trial), recordOf(trial)];
      const nodes = await cluster.open((options) =>
        PrimaryBackupNode.open({ ...options, ...record, stateMachine: noopStateMachine, failover: 'manual' }),
      );
      await Promise.all(nodes.map((node) => node.ready()));
      await sleepInBackground(trial.clock, 1000);
      const backup = trial.subject(nodes.find((node) => node.status().role !== 'leader')!);
      await nodes.find((node) => node.status().role === 'leader')!.close();
      await sleepInBackground(trial.clock, 5000);
      const view = async (): Promise<unknown> => (await record.store.get(record.key))?.text;
      return cluster.scene(backup.status().id, (options) => backup.promote(options), view);
    },
    'AsyncPrimaryBackupNode.changeMembers': onLog(asyncPrimaryBackup, removeFollower),
    'PaxosNode.propose': async (trial) => {
      const cluster = new Cluster(trial);
      const nodes = await cluster.open((options) => PaxosNode.open({ ...options, newCluster: true }));
      const view = (): boolean => nodes.some((node) => node.status().accepted !== null);
      return cluster.scene('a', (options) => trial.subject(nodes[0]!).propose(COMMAND, options), view);
    },
    'RegisterNode.change': onRegisters((node, options) => node.change('new', 'set', undefined, options)),
    'RegisterNode.delete': onRegisters((node, options) => node.delete('old', options)),
    'StateClient.with': onState((client, options) => client.with(options).add()),
    'ClusterCalls.changeMembers': onState((client, options, leader) =>
      client.changeMembers({ type: 'remove', member: IDS.find((id) => id !== leader)! }, options),
    ),
    'CommitNode.commit': commitOn(twoPhaseCommit),
    'CommitNode.commit, by Paxos Commit': commitOn(() => paxosCommit({ acceptors: IDS })),
    transact: async (trial) => {
      const cluster = new Cluster(trial);
      const [own, other] = await cluster.open(openStoreReplica);
      await trial.subject(own!).put('old', '');
      const call = (options: Options): Promise<unknown> => transact(own!, { then: [{ put: 'k', value: '' }] }, options);
      return cluster.scene('a', call, () => other!.get('k'));
    },
    'Stream.append, on the embedded engine': async (trial) => {
      const cluster = new Cluster(trial);
      const [own, other] = await cluster.open((options) =>
        openStreamsReplica({ ...options, files: memorySegmentFiles() }),
      );
      await trial.subject(own!).stream('s').append({ data: 0 });
      const view = async (): Promise<unknown> => (await other!.stream('s').status()).end;
      return cluster.scene('a', (options) => own!.stream('s').append({ data: 0 }, options), view);
    },
    'Queue.add, on the embedded engine': async (trial) => {
      const cluster = new Cluster(trial);
      const [own, other] = await cluster.open(openJobsReplica);
      await trial.subject(own!).queue('q').add(0);
      const view = async (): Promise<number> => (await other!.queue('q').counts()).waiting;
      return cluster.scene('a', (options) => own!.queue('q').add(0, options), view);
    },
  },
};

/** The steps are the attempts of the call. */
export const attempts: Table = {
  faults: ENGINE_FAULTS,
  rows: {
    'Session.propose': async (trial) => {
      const stateMachine = withSessions({
        ...noopStateMachine,
        apply: (all: readonly unknown[]) => all.map(() => ++trial.writes),
      });
      const options = { ...new Cluster(trial).optionsOf('a'), members: { a: null }, stateMachine };
      const node = trial.keep(await RaftNode.open(options));
      await node.ready();
      const proposer = { propose: (command: Uint8Array) => trial.step(() => node.propose(command)) };
      const session = trial.subject(await openSession(proposer, trial.options));
      return [() => session.propose(COMMAND, { signal: trial.signal })];
    },
    'CommitNode.settle': async (trial) => {
      const cluster = new Cluster(trial);
      const prepared = Promise.withResolvers<void>();
      const participant = {
        prepare: () => (prepared.resolve(), 'yes' as const),
        commit: () => trial.write().then(() => {}),
        abort() {},
      };
      const [coordinator, node] = await cluster.open(({ members: _, ...options }) =>
        CommitNode.open({ ...options, participant }),
      );
      coordinator!.commit('t', ['b', 'c']).catch(() => {});
      await prepared.promise.then(() => coordinator!.close());
      await sleepInBackground(trial.clock, 100);
      return [() => trial.subject(node!).settle('t', 'committed', 'by hand'), () => node!.settlements()];
    },
    'LeaderRoute.ask, when the leader changes': (trial) => {
      const network = new MemoryNetwork({ clock: trial.clock });
      const handlers = {
        a: () => trial.write().then(() => Promise.reject(new NotLeaderError('b', { outcome: 'unknown' }))),
        b: trial.write,
      };
      for (const [id, handle] of Object.entries(handlers)) {
        const handler = (body: unknown): unknown => (body === 'members' ? {} : handle());
        trial.keep(openRequests(network.transport(id).channel('c'), { handler, ...trial.options }));
      }
      const transport = network.transport('client');
      const requests = trial.subject(openRequests(transport.channel('c'), trial.options));
      const route = new LeaderRoute({ transport, requests, members: ['a', 'b'], leader: () => null });
      return [() => route.ask('write', trial.signal, undefined, true)];
    },
  },
};
