import type { NodeId } from '../../../src/entries/core.ts';
import { always, sometimes, type MachineModel, type NetworkModel } from '../../../src/entries/testing.ts';
import type * as Raft from '../../../src/entries/raft.ts';
import * as raftModule from '../../../src/entries/raft.ts';
import {
  applyAtOnce,
  describe,
  FIRST_TERM,
  bootstrapEntry,
  hasApplied,
  normalize,
  renumber,
  serverIds,
  sortById,
} from './leader-log.ts';

/** The module under test: the sources, or a copy with a bug planted in it. */
export type ExploredRaft = Pick<typeof Raft, 'create' | 'initialState' | 'replay'>;

/** Options for {@link raft}. */
export interface RaftModelOptions {
  /** The maximum number of elections, each in a new term. */
  readonly elections: number;
  /** @defaultValue 3 */
  readonly nodes?: number;
  /** The number of initial voters. The other nodes start with an empty log. @defaultValue all */
  readonly founders?: number;
  /** How many requests there are. @defaultValue 1 */
  readonly requests?: number;
  /** Generates the possible client requests. @defaultValue {@link proposing} */
  readonly ask?: RaftWorkload;
  /** @defaultValue 0 */
  readonly crashes?: number;
  /** @defaultValue `'atOnce'` */
  readonly storage?: 'atOnce' | 'later';
  /** @defaultValue unordered, nothing lost or repeated, at most four messages in flight */
  readonly network?: NetworkModel;
  /** Whether a server may campaign for the term after `term`. @defaultValue always */
  readonly mayCampaign?: (id: NodeId, term: number) => boolean;
  /** How often a leader may send heartbeats. @defaultValue 0 */
  readonly heartbeats?: number;
  /** @defaultValue the sources */
  readonly module?: ExploredRaft;
}

/** Returns the commands that a server can receive in a state, after `commandCount` earlier commands. */
export type RaftWorkload = (
  id: NodeId,
  state: Raft.RaftState,
  commandCount: number,
  ids: readonly NodeId[],
) => readonly Raft.RaftCommand[];

/** Proposes a command on a leader. */
const proposing: RaftWorkload = (_, { role }, commandCount) => {
  return role === 'leader' ? [{ type: 'propose', id: commandCount, payloads: [Uint8Array.of(commandCount)] }] : [];
};

/** Asks a leader to transfer leadership to any other server, and then proposes a command. */
export const handingOver: RaftWorkload = (id, state, commandCount, ids) => {
  if (commandCount > 0) return proposing(id, state, commandCount, ids);
  const others = state.role === 'leader' ? ids.filter((other) => other !== id) : [];
  return others.map((to) => ({ type: 'transfer', id: commandCount, to }));
};

/** Reads on a follower before and after one proposal. Each read sends a ReadIndex request immediately. */
export const reading: RaftWorkload = (id, state, commandCount, ids) => {
  if (commandCount === 1) return proposing(id, state, commandCount, ids);
  return state.role !== 'leader' && state.leader !== null ? [{ type: 'read', id: commandCount }] : [];
};

/** Asks a leader to remove any server, or to make it the only voter, which needs joint consensus. */
export const changing: RaftWorkload = (_, { role }, commandCount, ids) => {
  if (role !== 'leader') return [];
  return ids.flatMap((id) => [
    { type: 'changeMembers', id: commandCount, change: { type: 'remove', member: id } },
    { type: 'changeMembers', id: commandCount, change: { type: 'set', voters: [{ id, address: null }], learners: [] } },
  ]);
};

/**
 * Asks `n1` to remove `n2`, and then `n2` to remove `n1`. This is the raft-dev example (Ongaro, 2015), with different
 * servers removed.
 */
export const removingEachOther: RaftWorkload = (id, { role }, commandCount) => {
  const [leader, other] = commandCount === 0 ? ['n1', 'n2'] : ['n2', 'n1'];
  if (role !== 'leader' || id !== leader) return [];
  return [{ type: 'changeMembers', id: commandCount, change: { type: 'remove', member: other } }];
};

/** Asks a leader to add any server. */
export const adding: RaftWorkload = (_, { role }, commandCount, ids) => {
  if (role !== 'leader') return [];
  return ids.map((id) => {
    return {
      type: 'changeMembers',
      id: commandCount,
      change: { type: 'add', member: { id, address: null }, as: 'voter' },
    };
  });
};

/** An entry that was applied. */
interface AppliedEntry {
  readonly text: string;
  /** Kept as a value rather than in `text`, so that symmetry reduction can rename its servers. */
  readonly configuration: Raft.Configuration | null;
}

/** The history variables of a run. */
export interface RaftHistory {
  /** The leader of each term. */
  readonly leaders: Readonly<Record<number, NodeId>>;
  /** The first entry that any node applied at each index. */
  readonly applied: Readonly<Record<number, AppliedEntry>>;
  /** For each ReadIndex request: the highest index that any node had applied when it was sent. */
  readonly questions: readonly number[];
  /** A description of the violation, if any. */
  readonly problem: string | null;
}

/** A model of the production Raft machine. */
export type RaftModel = MachineModel<
  Raft.RaftMessage,
  Raft.RaftCommand,
  Raft.RaftOutput,
  Raft.RaftRecord,
  Raft.RaftState,
  RaftHistory
>;

/**
 * Servers are interchangeable: no rule of Raft prefers one. Lists of members and peers are in the order of their ids.
 */
export function serversSymmetry(size = 3, founders = size): NonNullable<RaftModel['symmetry']> {
  const ids = serverIds(size);
  return {
    groups: [ids.slice(0, founders), ids.slice(founders)].filter((group) => group.length > 1),
    state: (state, rename) => sortById(rename(state)),
    message: (message, rename) => sortById(rename(message)),
    write: (record, rename) => sortById(rename(record)),
    history: (history, rename) => {
      const problem = history.problem?.replaceAll(/n\d+/g, (id) => rename(id)) ?? null;
      return { ...sortById(rename(history)), problem };
    },
  };
}

/**
 * Models the production Raft machine in a small cluster. Pre-vote and check-quorum are off: they are timing rules that
 * only suppress elections.
 */
export function raft(options: RaftModelOptions): RaftModel {
  const { elections, nodes: size = 3, founders = size, heartbeats = 0, module = raftModule } = options;
  const { ask = proposing } = options;
  const nodes = serverIds(size);
  const raftOptions = (id: NodeId): Raft.RaftOptions => ({
    id,
    preVote: false,
    checkQuorum: false,
    ordered: options.network?.ordered ?? false,
  });
  return {
    nodes,
    initialState: (id) => {
      const state: ServerState = { ...module.initialState(raftOptions(id)), incarnation: 0 };
      const voters = nodes.slice(0, founders);
      if (voters.includes(id)) module.replay(state, bootstrapEntry(voters));
      return state;
    },
    create: (id, state) =>
      module.create({ ...raftOptions(id), incarnation: (state as ServerState).incarnation }, state),
    replay: (state, record) => {
      module.replay(state, record);
      if (ask === reading) (state as ServerState).incarnation++;
    },
    network: options.network ?? { maxInFlight: 4 },
    crashes: options.crashes ?? 0,
    storage: options.storage ?? 'atOnce',
    mayFire: (id, timer, state) => {
      const { currentTerm: term } = state;
      if (timer === 'election') return term < FIRST_TERM + elections && (options.mayCampaign?.(id, term) ?? true);
      return timer === 'transfer' || (timer === 'heartbeat' && state.round < heartbeats);
    },
    maxCommands: options.requests ?? 1,
    commands: (id, state, commandCount) => ask(id, state, commandCount, nodes),
    answer: applyAtOnce,
    normalize,
    renumber,
    history: {
      initial: { leaders: {}, applied: {}, questions: [], problem: null },
      output: recordOutput,
      ...(ask === reading ? { sent: recordReadIndex } : {}),
    },
    properties: [
      always('election safety and state machine safety', ({ history }) => history.problem === null),
      sometimes('a leader is elected', ({ history }) => Object.keys(history.leaders).length > 0),
      ...expectations.get(ask)!,
    ],
    describe,
  };
}

type RaftProperty = NonNullable<RaftModel['properties']>[number];
type RaftStates = Parameters<RaftProperty['holds']>[0];

function statesOf({ nodes }: RaftStates): Raft.RaftState[] {
  return Object.values(nodes).map(({ state }) => state);
}

/** Extra properties for each workload, including reachability goals that show the model is not vacuous. */
const expectations: ReadonlyMap<RaftWorkload, readonly RaftProperty[]> = new Map([
  [proposing, [sometimes<RaftStates>('all apply a command', (all) => statesOf(all).every(hasApplied))]],
  [
    handingOver,
    [
      sometimes<RaftStates>('the leader of the next term applies a command', (all) => {
        return statesOf(all).some((state) => state.role === 'leader' && state.currentTerm > 2 && hasApplied(state));
      }),
    ],
  ],
  [reading, [sometimes<RaftStates>('two reads are asked for', ({ history }) => history.questions.length === 2)]],
  [changing, membershipProperties(['a joint configuration is left', ({ history }) => leftJointConsensus(history)])],
  [
    removingEachOther,
    membershipProperties(['a voter is removed', ({ history }) => votersIn(history).some((voters) => voters === 3)]),
  ],
  [
    adding,
    membershipProperties(['a voter is added', ({ history }) => votersIn(history).some((voters) => voters === 3)]),
  ],
]);

function membershipProperties([name, holds]: [string, (all: RaftStates) => boolean]): readonly RaftProperty[] {
  return [
    always<RaftStates>('a leader has one configuration of its term that is not committed', (all) => {
      return statesOf(all).every((state) => state.role !== 'leader' || uncommittedConfigurations(state) <= 1);
    }),
    sometimes<RaftStates>(name, holds),
  ];
}

/**
 * Counts a leader's uncommitted configurations from its own term. Older configurations may be committed without the
 * leader knowing yet.
 */
function uncommittedConfigurations({ configurations, commitIndex, termStartIndex }: Raft.RaftState): number {
  return configurations.filter(({ index }) => index > commitIndex && index > termStartIndex).length;
}

function configurationsIn({ applied }: RaftHistory): Raft.Configuration[] {
  return Object.values(applied).flatMap(({ configuration }) => configuration ?? []);
}

function leftJointConsensus(history: RaftHistory): boolean {
  const joint = configurationsIn(history).map(({ outgoing }) => outgoing.length > 0);
  return joint.includes(true) && joint.at(-1) === false;
}

function votersIn(history: RaftHistory): number[] {
  return configurationsIn(history).map(({ voters }) => voters.length);
}

/** A server's state plus its incarnation number, which is the number of records on its disk at startup. */
interface ServerState extends Raft.RaftState {
  incarnation: number;
}

/** Checks the properties in Figure 3 of the Raft paper that are observable from outputs, including across crashes. */
function recordOutput(history: RaftHistory, id: NodeId, output: Raft.RaftOutput): RaftHistory {
  if (output.type === 'role' && output.role === 'leader') {
    const leader = history.leaders[output.term];
    if (leader !== undefined && leader !== id) {
      return { ...history, problem: `${leader} and ${id} lead in term ${output.term}` };
    }
    return { ...history, leaders: { ...history.leaders, [output.term]: id } };
  }
  if (output.type === 'readable') return checkRead(history, id, output);
  if (output.type !== 'apply') return history;
  const applied = { ...history.applied };
  let { problem } = history;
  for (const entry of output.entries) {
    const now = summarize(entry);
    const known = (applied[entry.index] ??= now);
    if (JSON.stringify(known) === JSON.stringify(now)) continue;
    problem = `${id} applied ${now.text} at ${entry.index}, not ${known.text}`;
  }
  return { ...history, applied, problem };
}

function summarize(entry: Raft.Entry): AppliedEntry {
  const text = `${entry.type} of term ${entry.term}`;
  if (entry.type === 'configuration') return { text, configuration: entry.data };
  return { text: entry.type === 'command' ? `${text} ${entry.data.join()}` : text, configuration: null };
}

function recordReadIndex(history: RaftHistory, { message }: { readonly message: Raft.RaftMessage }): RaftHistory {
  if (message.type !== 'readIndex') return history;
  const applied = Math.max(0, ...Object.keys(history.applied).map(Number));
  return { ...history, questions: [...history.questions, applied] };
}

/** Checks that a read is not stale. Requests 0 and 2 are the reads, and each sends one ReadIndex request. */
function checkRead(
  history: RaftHistory,
  id: NodeId,
  read: { readonly id: number; readonly index: number },
): RaftHistory {
  const applied = history.questions[read.id / 2]!;
  if (read.index >= applied) return history;
  return { ...history, problem: `${id} reads at ${read.index} what was asked for when ${applied} had been applied` };
}
