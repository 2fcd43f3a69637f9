import type { NodeId } from '../../../src/entries/core.ts';
import type * as Paxos from '../../../src/entries/paxos/core.ts';
import * as paxosModule from '../../../src/entries/paxos/core.ts';
import { always, sometimes, type MachineModel, type NetworkModel } from '../../../src/entries/testing.ts';
import { ballotAbove, compareBallots } from '../../../src/paxos/ballot.ts';
import { normalizeWindow } from './send-window.ts';

/** The module under test: the sources, or a copy with a bug planted in it. */
export type ExploredMultiPaxos = Pick<typeof Paxos, 'createMultiPaxos' | 'initialMultiPaxosState' | 'replayMultiPaxos'>;

/** Options for {@link multiPaxos}. */
export interface MultiPaxosModelOptions {
  /** The number of ballots allowed, starting from the lowest and alternating between the two candidates. */
  readonly ballots: number;
  /** How many commands are proposed. @defaultValue 1 */
  readonly proposals?: number;
  /** How many heartbeats a leader may send. Heartbeats trigger retransmission. @defaultValue 0 */
  readonly heartbeats?: number;
  /** @defaultValue 0 */
  readonly crashes?: number;
  /** @defaultValue `'atOnce'` */
  readonly storage?: 'atOnce' | 'later';
  /** @defaultValue unordered, nothing lost or repeated, at most three messages in flight */
  readonly network?: NetworkModel;
  /** @defaultValue the sources */
  readonly module?: ExploredMultiPaxos;
}

/** The history variables of a run. */
export interface MultiPaxosHistory {
  /** The nodes that have been leader. */
  readonly leaders: readonly NodeId[];
  /** The first entry that any node applied at each index. */
  readonly applied: Readonly<Record<number, string>>;
  /** A description of the violation, if any. */
  readonly problem: string | null;
}

/** A model of the production Multi-Paxos machine. */
export type MultiPaxosModel = MachineModel<
  Paxos.MultiPaxosMessage,
  Paxos.MultiPaxosCommand,
  Paxos.MultiPaxosOutput,
  Paxos.MultiPaxosRecord,
  Paxos.MultiPaxosState,
  MultiPaxosHistory
>;

const MEMBERS: readonly NodeId[] = ['n1', 'n2', 'n3'];
const CANDIDATES: readonly NodeId[] = ['n1', 'n2'];

/** Models the production Multi-Paxos machine with three already introduced members, two of which may lead. */
export function multiPaxos(options: MultiPaxosModelOptions): MultiPaxosModel {
  const { ballots, proposals = 1, heartbeats = 0, module = paxosModule } = options;
  return {
    nodes: MEMBERS,
    initialState: (id) => bootstrap(module, id),
    create: (id, state) => module.createMultiPaxos({ id }, state),
    replay: module.replayMultiPaxos,
    network: options.network ?? { maxInFlight: 3 },
    crashes: options.crashes ?? 0,
    storage: options.storage ?? 'atOnce',
    mayFire: (id, timer, state) => {
      if (timer === 'election') return CANDIDATES.includes(id) && rankOf(nextBallot(id, state)) <= ballots;
      if (timer === 'heartbeat') return state.role === 'leader' && state.round < heartbeats;
      return timer === 'quorum';
    },
    maxCommands: proposals,
    commands: (_, { role }, commandCount) => {
      return role === 'leader' ? [{ type: 'propose', id: commandCount, payloads: [Uint8Array.of(commandCount)] }] : [];
    },
    answer: (_, output) => (output.type === 'apply' ? [{ type: 'applied', index: output.entries.at(-1)!.index }] : []),
    normalize,
    renumber,
    history: { initial: { leaders: [], applied: {}, problem: null }, output: recordOutput },
    properties: [
      always('one value is chosen for each place', ({ history }) => history.problem === null),
      always('what is chosen was proposed', ({ history, commands }) => {
        return Object.values(history.applied).every(
          (text) => Number(/^command (\d+)/.exec(text)?.[1] ?? -1) < commands,
        );
      }),
      sometimes('all apply a command', ({ nodes }) => Object.values(nodes).every(({ state }) => hasApplied(state))),
      sometimes('both have led', ({ history }) => history.leaders.length === CANDIDATES.length),
    ],
    within: ({ nodes }) =>
      Object.values(nodes).every(({ state: { begun } }) => begun === null || rankOf(begun) <= ballots),
    describe: ({ type, ...fields }) => `${type} ${JSON.stringify(fields)}`,
  };
}

function bootstrap(module: ExploredMultiPaxos, id: NodeId): Paxos.MultiPaxosState {
  const state = module.initialMultiPaxosState({ id });
  const voters = MEMBERS.map((voter) => ({ id: voter, address: null }));
  const membership = { voters, learners: [] };
  module.replayMultiPaxos(state, { type: 'founding', membership, identity: id, admitted: true });
  module.replayMultiPaxos(state, { type: 'introduced' });
  return state;
}

function nextBallot(id: NodeId, { promised, begun, heardOf }: Paxos.MultiPaxosState): Paxos.Ballot {
  return ballotAbove(id, promised, begun, heardOf)!;
}

/** The 1-based rank of a ballot among all possible ballots. */
function rankOf({ round, proposer }: Paxos.Ballot): number {
  return (round - 1) * CANDIDATES.length + CANDIDATES.indexOf(proposer) + 1;
}

function hasApplied({ log, lastApplied }: Paxos.MultiPaxosState): boolean {
  return log.entries.some((entry) => entry?.type === 'command' && entry.index <= lastApplied);
}

/**
 * Resets timestamps, which matter only to timing rules: with no recent contact, a leader can be replaced at any time.
 * Also resets the journal positions of votes, which are irrelevant while all votes are in memory.
 */
function normalize(state: Paxos.MultiPaxosState): void {
  state.leaderContact = -Infinity;
  for (const peer of state.peers) peer.heardAt = -Infinity;
  state.peers.forEach(normalizeWindow);
  state.unstored = state.unstored.map((votes) => ({ ...votes, at: 0, bytes: 0 }));
  const { log } = state;
  log.voteCount = log.entries.length;
  log.runs = log.runs
    .filter(({ ballot }, i) => i === 0 || compareBallots(ballot, log.runs[i - 1]!.ballot) !== 0)
    .map(({ index, ballot }) => ({ index, number: index, ballot }));
}

function renumber(state: Paxos.MultiPaxosState, by: number): void {
  state.writeCount -= by;
  state.ballotsWrite = Math.max(0, state.ballotsWrite - by);
  for (const votes of state.unstored) votes.write -= by;
}

/** Checks agreement from the nodes' outputs, including across crashes. */
function recordOutput(history: MultiPaxosHistory, id: NodeId, output: Paxos.MultiPaxosOutput): MultiPaxosHistory {
  if (output.type === 'role' && output.role === 'leader' && !history.leaders.includes(id)) {
    return { ...history, leaders: [...history.leaders, id].sort() };
  }
  if (output.type !== 'apply') return history;
  const applied = { ...history.applied };
  let { problem } = history;
  for (const entry of output.entries) {
    const text = textOf(entry);
    const known = (applied[entry.index] ??= text);
    if (known !== text) problem = `${id} applied ${text} at ${entry.index}, not ${known}`;
  }
  return { ...history, applied, problem };
}

function textOf({ type, data, ballot }: Paxos.LogEntry): string {
  return `${type} ${type === 'command' ? data.join() : ''} of ${ballot.round}.${ballot.proposer}`;
}
