import type { Input, NodeId } from '../../../src/entries/core.ts';
import { always, sometimes, type MachineModel, type NetworkModel } from '../../../src/entries/testing.ts';
import type { CommitDecision, Vote } from '../../../src/services/transaction/commit/participant.ts';
import type { CommitCommand, CommitOutput } from '../../../src/services/transaction/commit/protocol.ts';
import type { PaxosCommitMessage, PaxosCommitRecord } from '../../../src/services/transaction/paxos-commit/messages.ts';
import type { PaxosCommitState } from '../../../src/services/transaction/paxos-commit/state.ts';
import * as paxosCommitModule from '../../../src/services/transaction/paxos-commit/protocol.ts';

/** The module under test: the sources, or a copy with a bug planted in it. */
export type ExploredPaxosCommit = Pick<typeof paxosCommitModule, 'paxosCommit'>;

/** Options for {@link paxosCommitMachines}. */
export interface PaxosCommitModelOptions {
  /** Each participant's vote, unless it has lost its work. @defaultValue both `yes` */
  readonly votes?: Readonly<Record<NodeId, Vote>>;
  /** How many ballots there may be in a run, besides ballot 0. @defaultValue 1 */
  readonly ballots?: number;
  /** @defaultValue unordered; nothing is lost or repeated */
  readonly network?: NetworkModel;
  /** @defaultValue 0 */
  readonly crashes?: number;
  /** Which nodes may time out. @defaultValue all */
  readonly impatient?: readonly NodeId[];
  /** @defaultValue `'atOnce'` */
  readonly storage?: 'atOnce' | 'later';
  /** @defaultValue the sources */
  readonly module?: ExploredPaxosCommit;
}

/** The history variables of a run. */
export interface PaxosCommitHistory {
  /** The ballots that have been started, sorted. */
  readonly ballots: readonly string[];
  /** The outcome at each participant, and the outcome reported to the program. */
  readonly ends: Readonly<Record<NodeId, CommitDecision>>;
}

/** The machine's state, plus `isSpent`: whether the participant has no work left to prepare. */
type State = PaxosCommitState & { isSpent?: boolean };

/** A model of the production Paxos Commit machine. */
export type PaxosCommitModel = MachineModel<
  PaxosCommitMessage,
  CommitCommand,
  CommitOutput,
  PaxosCommitRecord,
  State,
  PaxosCommitHistory
>;

const NODES: readonly NodeId[] = ['n1', 'n2', 'n3'];
const PARTICIPANTS: readonly NodeId[] = ['n1', 'n2'];

/** Models one transaction with two participants, led by the first. All three nodes are acceptors. */
export function paxosCommitMachines(options: PaxosCommitModelOptions = {}): PaxosCommitModel {
  const { votes = {}, ballots = 1, network = {}, crashes = 0, storage = 'atOnce', impatient = NODES } = options;
  const { module = paxosCommitModule } = options;
  const protocol = module.paxosCommit({ acceptors: NODES, retryMs: 1, prepareTimeoutMs: 1 });
  const ends = ({ ends }: PaxosCommitHistory): readonly CommitDecision[] => Object.values(ends);
  return {
    nodes: NODES,
    initialState: (id) => ({ ...protocol.initialState(id), isSpent: false }),
    create: (id, state) => withParticipant(protocol.create(id, state), state),
    replay(state, record) {
      state.isSpent = true;
      protocol.replay(state, record);
    },
    network,
    crashes,
    storage,
    mayFire: (id) => impatient.includes(id),
    commands: (id, _, commandCount) => {
      const commit = { type: 'commit', transaction: 't', attempt: 0, participants: PARTICIPANTS } as const;
      return id === 'n1' && commandCount === 0 ? [commit] : [];
    },
    answer(id, { type }) {
      if (type === 'prepare') return [{ type: 'voted', transaction: 't', vote: votes[id] ?? 'yes' }];
      return type === 'end' ? [{ type: 'ended', transaction: 't', heuristic: null }] : [];
    },
    normalize,
    renumber(state, by) {
      state.writeCount -= by;
      state.storedCount -= by;
      state.toSelf.splice(0, Infinity, ...state.toSelf.map(({ message, after }) => ({ message, after: after - by })));
    },
    history: { initial: { ballots: [], ends: {} }, sent: recordBallot, output: recordOutcome },
    properties: [
      always('all decide alike', ({ history }) => new Set(ends(history)).size <= 1),
      always('nothing is committed that a participant has refused', ({ history }) => {
        return !ends(history).includes('committed') || !Object.values(votes).includes('no');
      }),
      sometimes('all decide', ({ history }) => ends(history).length === 3),
      sometimes('all forget', ({ nodes, commands }) => {
        return commands > 0 && NODES.every((id) => nodes[id]!.state.openCount === 0);
      }),
    ],
    within: ({ history }) => history.ballots.length <= ballots,
    describe: ({ type, ...fields }) => `${type} ${JSON.stringify(fields)}`,
  };
}

/** A participant can prepare only once. After its work has ended or was lost in a crash, it votes no. */
function withParticipant<M extends ReturnType<PaxosCommitModel['create']>>(machine: M, state: State): M {
  const step = machine.step.bind(machine);
  machine.step = (input: Input<PaxosCommitMessage, CommitCommand>, now) => {
    const isVote = input.type === 'command' && input.command.type === 'voted';
    const refuses = isVote && state.isSpent === true;
    if (input.type === 'command' && input.command.type !== 'commit') state.isSpent = true;
    step(refuses ? { ...input, command: { type: 'voted', transaction: 't', vote: 'no' } } : input, now);
  };
  return machine;
}

/** Resets the attempt counts, which affect only timeouts. */
function normalize(state: State): void {
  for (const transaction of Object.values(state.transactions)) transaction.attempts = 0;
  state.wakeAt = Infinity; // the explorer controls the timers
}

function recordBallot(
  history: PaxosCommitHistory,
  { message }: { readonly message: PaxosCommitMessage },
): PaxosCommitHistory {
  if (message.type !== 'begin') return history;
  const ballot = `${message.ballot.round} ${message.ballot.proposer}`;
  return history.ballots.includes(ballot) ? history : { ...history, ballots: [...history.ballots, ballot].sort() };
}

/** Records only the first outcome per participant, since a participant ignores repeats. */
function recordOutcome(history: PaxosCommitHistory, id: NodeId, output: CommitOutput): PaxosCommitHistory {
  if (output.type !== 'end' && output.type !== 'decided') return history;
  const who = output.type === 'end' ? id : 'program';
  return who in history.ends ? history : { ...history, ends: { ...history.ends, [who]: output.decision } };
}
