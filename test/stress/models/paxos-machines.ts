import type { NodeId } from '../../../src/entries/core.ts';
import type * as Paxos from '../../../src/entries/paxos/core.ts';
import * as paxosModule from '../../../src/entries/paxos/core.ts';
import { always, sometimes, type MachineModel, type NetworkModel } from '../../../src/entries/testing.ts';
import { compareBallots } from '../../../src/paxos/ballot.ts';

/** The module under test: the sources, or a copy with a bug planted in it. */
export type ExploredPaxos = Pick<typeof Paxos, 'createPaxos' | 'createFastPaxos' | 'initialPaxosState' | 'replayPaxos'>;

/** Options for {@link paxosMachines}. */
export interface PaxosModelOptions {
  /** Whether it is Fast Paxos, with a fast round before the ballots. @defaultValue `false` */
  readonly fast?: boolean;
  /** How many ballots there may be in a run. @defaultValue 3 */
  readonly ballots?: number;
  /** @defaultValue unordered; nothing is lost or repeated */
  readonly network?: NetworkModel;
  /** @defaultValue 0 */
  readonly crashes?: number;
  /** @defaultValue `'atOnce'` */
  readonly storage?: 'atOnce' | 'later';
  /** @defaultValue the sources */
  readonly module?: ExploredPaxos;
}

/** The history variables of a run. */
export interface PaxosHistory {
  /** The ballots that have been started, sorted. */
  readonly ballots: readonly string[];
  /** The values that any node has reported as chosen. */
  readonly learned: readonly number[];
}

/** A model of the production single-decree Paxos machine. */
export type PaxosModel = MachineModel<
  Paxos.PaxosMessage,
  Paxos.PaxosCommand,
  Paxos.PaxosOutput,
  Paxos.PaxosRecord,
  Paxos.PaxosState,
  PaxosHistory
>;

const ACCEPTORS: readonly NodeId[] = ['n1', 'n2', 'n3'];
/** Each proposer proposes a distinct value, and a new value after a crash. */
const PROPOSERS: readonly NodeId[] = ['n1', 'n2'];

/** Models the production single-decree Paxos machine with three already admitted acceptors, two of which propose. */
export function paxosMachines(options: PaxosModelOptions): PaxosModel {
  const { fast = false, ballots = 3, network = {}, crashes = 0, storage = 'atOnce', module = paxosModule } = options;
  return {
    nodes: ACCEPTORS,
    initialState: (id) => {
      const state = module.initialPaxosState({ id });
      module.replayPaxos(state, { type: 'identity', identity: id, admitted: true });
      state.timers.inquiry = Infinity; // inquiries only detect lost journals and missed values
      return state;
    },
    create: (id, state) => (fast ? module.createFastPaxos : module.createPaxos)({ id, members: ACCEPTORS }, state),
    replay: module.replayPaxos,
    network,
    crashes,
    storage,
    mayFire: (_, timer) => timer === 'attempt',
    maxCommands: 2 + crashes,
    commands: (id, { wanted, chosen }, commandCount) => {
      const asks = PROPOSERS.includes(id) && wanted === null && chosen === null;
      return asks ? [{ type: 'propose', value: Uint8Array.of(commandCount) }] : [];
    },
    normalize,
    renumber,
    monotonic: true,
    history: { initial: { ballots: [], learned: [] }, sent: recordBallot, output: recordChosen },
    properties: [
      always('one value is chosen', ({ history }) => history.learned.length <= 1),
      sometimes('a value is chosen', ({ history }) => history.learned.length > 0),
      sometimes('all ballots are used', ({ history }) => history.ballots.length === ballots),
    ],
    within: ({ history }) => history.ballots.length <= ballots,
    describe: ({ type, ...fields }) => `${type} ${JSON.stringify(fields)}`,
  };
}

/**
 * Clears irrelevant state: the attempt count affects only backoff, and acceptances of abandoned ballots no longer
 * count.
 */
function normalize(state: Paxos.PaxosState): void {
  state.attempts = 0;
  state.timers.inquiry = Infinity;
  const { attempt, acceptances, acceptor } = state;
  if (attempt !== null && (attempt.outbid?.round ?? 0) <= (acceptor.promised?.round ?? 0)) attempt.outbid = null;
  for (const [acceptor, ballot] of Object.entries(acceptances)) {
    if (attempt === null || compareBallots(ballot, attempt.ballot) < 0) delete acceptances[acceptor];
  }
}

function renumber(state: Paxos.PaxosState, by: number): void {
  state.writeCount -= by;
  state.storedCount -= by;
  state.toSelf = state.toSelf.map(({ message, after }) => ({ message, after: Math.max(0, after - by) }));
}

function recordBallot(history: PaxosHistory, { message }: { readonly message: Paxos.PaxosMessage }): PaxosHistory {
  if (message.type !== 'prepare') return history;
  const ballot = `${message.ballot.round} ${message.ballot.proposer}`;
  return history.ballots.includes(ballot) ? history : { ...history, ballots: [...history.ballots, ballot].sort() };
}

function recordChosen(history: PaxosHistory, _: NodeId, output: Paxos.PaxosOutput): PaxosHistory {
  const value = output.type === 'chosen' ? output.value[0]! : undefined;
  if (value === undefined || history.learned.includes(value)) return history;
  return { ...history, learned: [...history.learned, value].sort() };
}
