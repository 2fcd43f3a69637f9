import { systemClock, type Clock, type NodeId, type ReportOptions } from '../../../src/entries/core.ts';
import type { LogNodeOptions, ReplicatedLog, StateMachine } from '../../../src/entries/host.ts';
import type { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import type { Row, RowFixture, WaitCheck, BlockedCall } from '../../conventions/table.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

/** The reason why the convention tests skip the components of a node. */
export const PART = 'a part of nodes, made with all options of its node: see RaftNode';
/** The reason why the convention tests skip protocol machines. */
export const MACHINE = 'a machine, which gets all options of its node';

/** A state machine that stores nothing. */
export const noopStateMachine: StateMachine = {
  apply: (all) => all.map(() => null),
  snapshot: () => [Uint8Array.of(0)],
  restore: async (chunks) => {
    for await (const chunk of chunks) void chunk;
  },
};

/** Returns the transport, journal and members for a node in an in-memory cluster. */
export function memoryNodeOptions(id: NodeId, ids: readonly NodeId[] = [id], network = new MemoryNetwork()) {
  const members = Object.fromEntries(ids.map((member) => [member, null]));
  return { transport: network.transport(id), journal: new MemoryJournal(), members };
}

type Open<Node> = (options: LogNodeOptions & { readonly electionTimeoutMs?: number }) => Promise<Node>;
type Call<Node> = (leader: Node, other: NodeId) => BlockedCall['call'] | Promise<BlockedCall['call']>;

/** Prepares a call on a partitioned leader. Virtual time stops after the election, so the leader never steps down. */
function onIsolatedLeader<Node extends ReplicatedLog>(open: Open<Node>, call: Call<Node>): WaitCheck {
  const prepare = async ({ keep }: RowFixture): Promise<BlockedCall> => {
    const [time, network, ids] = [new VirtualTime(), new MemoryNetwork(), ['a', 'b']];
    const clock: Clock = { now: () => time.clock.now(), wall: () => 0, after: time.clock.after.bind(time.clock) };
    const opened = ids.map((id) =>
      open({ ...memoryNodeOptions(id, ids, network), stateMachine: noopStateMachine, clock }),
    );
    const nodes = (await Promise.all(opened)).map(keep);
    await time.settled(Promise.all(nodes.map((node) => node.ready!())));
    network.disconnect('a', 'b');
    clock.after = systemClock.after;
    const leader = nodes.find((node) => node.status().id === node.status().leader)!;
    return {
      call: await call(
        leader,
        ids.find((id) => id !== leader.status().id)!,
      ),
    };
  };
  return { prepare };
}

/** Returns the convention test row for any replicated log node. */
export function logRow<Node extends ReplicatedLog>(open: Open<Node>, waits: Row['waits'] = {}): Row {
  const alone = (more: object, ids = ['a']): Promise<Node> =>
    open({ ...memoryNodeOptions('a', ids), stateMachine: noopStateMachine, ...more });
  const member = { id: 'z', address: null };
  return {
    make: (more) => alone(more),
    async fails(options: ReportOptions, { keep }) {
      const time = new VirtualTime();
      const stateMachine = { ...noopStateMachine, snapshot: () => JSON.parse('no snapshot') as never };
      const node = keep(await alone({ ...options, stateMachine, clock: time.clock, snapshotEveryEntries: 1 }));
      await time.settled(node.ready!());
      await node.propose(Uint8Array.of(1));
    },
    waits: {
      ready: {
        timesOut: 'not-ready',
        async prepare({ keep, clock }) {
          const node = keep(await alone({ clock }, ['a', 'b']));
          return { call: (options) => node.ready!(options) };
        },
      },
      propose: onIsolatedLeader(open, (node) => (options) => node.propose(Uint8Array.of(1), options)),
      read: onIsolatedLeader(open, (node) => (options) => node.read(options)),
      changeMembers: onIsolatedLeader(
        open,
        (node) => (options) => node.changeMembers({ type: 'add', member, as: 'voter' }, options),
      ),
      ...waits,
    },
  };
}

/** Returns the check of `drained`, for a node whose backlog is limited to 100 bytes. */
export function drainedCheck<Node extends ReplicatedLog & Pick<RaftNode, 'drained'>>(open: Open<Node>) {
  return onIsolatedLeader(open, async (node) => {
    node.propose(new Uint8Array(30)).catch(() => {});
    await new Promise(setImmediate);
    await node.propose(new Uint8Array(30)).catch(() => {});
    return (options) => node.drained(options);
  });
}

type LeaderLog = ReplicatedLog & Pick<RaftNode, 'transferLeadership' | 'drained' | 'lead'>;

/** Returns the convention test row for a Raft, Zab or primary-backup node. */
export function leaderLogRow(
  openNode: (options: LogNodeOptions & { readonly maxUncommittedBytes: number }) => Promise<LeaderLog>,
): Row {
  const open: Open<LeaderLog> = (options) => openNode({ ...options, maxUncommittedBytes: 100 });
  return logRow(open, {
    transferLeadership: onIsolatedLeader(open, (node, other) => (options) => node.transferLeadership(other, options)),
    drained: drainedCheck(open),
    lead: {
      async prepare({ keep }) {
        const node = keep(await open({ ...memoryNodeOptions('a', ['a', 'b']), stateMachine: noopStateMachine }));
        return { call: (options) => node.lead(options) };
      },
    },
  });
}
