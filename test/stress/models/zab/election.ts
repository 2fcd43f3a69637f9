import { NOTHING, type NodeId } from '../../../../src/entries/core.ts';
import { always, eventually, sometimes, type Envelope, type NetworkModel } from '../../../../src/entries/testing.ts';
import { replay, type ZabMessage, type ZabState } from '../../../../src/entries/zab.ts';
import { describe, normalize, serverIds } from '../leader-log.ts';
import {
  ARMED,
  bootstrapState,
  createServer,
  type Bug,
  type ModelOf,
  type Server,
  type StateOf,
  type TimedZabState,
} from './harness.ts';

/** Options for {@link zabElection}. */
export interface ElectionModelOptions {
  /** For each server, the epochs of its log entries after the first entry. */
  readonly histories: readonly (readonly number[])[];
  /**
   * The servers from the worst candidate to the best. Listed explicitly, so that the model does not rely on the
   * ordering that it checks.
   */
  readonly ranking: readonly NodeId[];
  /** The servers that never start. @defaultValue none */
  readonly down?: readonly NodeId[];
  /**
   * Enables faults. Without them there is one round, no message is lost, and no server decides before it has a vote
   * from every running server.
   */
  readonly trouble?: { readonly rounds: number; readonly network: NetworkModel };
  readonly bug?: Bug | undefined;
}

/** The result of a server's election. */
interface ElectionResult {
  readonly round: number;
  readonly leader: NodeId;
}

interface ElectionHistory {
  /** The votes that were sent, by {@link keyOf}. */
  readonly cast: Readonly<Record<string, true>>;
  /** The servers that have announced themselves as leader. */
  readonly elected: Readonly<Record<NodeId, true>>;
  /** Whether a server chose a leader with neither a majority of votes nor that leader's announcement. */
  readonly isGroundless: boolean;
}

/** A model of the production Zab machine, up to the end of its election. */
export type ElectionModel = ModelOf<never, ElectionResult, TimedZabState, ElectionHistory>;

type GlobalState = StateOf<ElectionModel>;
type Properties = NonNullable<ElectionModel['properties']>;

/** The longest history is from an old epoch, and the best history belongs to the lowest id. */
export const differentHistories = { histories: [[3], [2], [2, 2]], ranking: ['n2', 'n3', 'n1'] };

/** Fast leader election. FOLLOWERINFO is never sent, so discovery does not begin, and each round ends by a time-out. */
export function zabElection(options: ElectionModelOptions): ElectionModel {
  const { histories, ranking, down = [], trouble, bug } = options;
  const voters = serverIds(histories.length);
  const nodes = voters.filter((id) => !down.includes(id));
  return {
    nodes,
    initialState: (id) => {
      const state = bootstrapState(id, voters);
      histories[voters.indexOf(id)]!.forEach((term, i) =>
        replay(state, { type: 'noop', index: i + 2, term, data: null }),
      );
      return { ...state, timers: { ...state.timers, decide: Infinity, resend: Infinity } };
    },
    create: (id, state) => untilSettled(createServer({ id }, state, bug), state),
    network: trouble?.network ?? {},
    mayFire: (_, timer, { election, votes }) => {
      if (timer === 'election') return election.round < (trouble?.rounds ?? 1);
      return trouble !== undefined || (timer === 'decide' && nodes.every((id) => votes[id] === true));
    },
    normalize: exposeDeadlines,
    history: {
      initial: { cast: {}, elected: {}, isGroundless: false },
      sent: recordVote,
      output: (history, id, settled) =>
        isJustified(history, id, settled, voters) ? history : { ...history, isGroundless: true },
    },
    properties: [
      always<GlobalState>(
        'a server settles on a majority of equal votes, or on the word of the elected one',
        ({ history }) => {
          return !history.isGroundless;
        },
      ),
      always<GlobalState>('no server votes for a history that is behind its own', (all) =>
        Object.entries(all.nodes).every(([id, { state }]) => !isBehind(state.election.vote?.leader ?? id, id, options)),
      ),
      ...(trouble === undefined ? propertiesWithoutFaults : propertiesWithFaults)(
        ranking.findLast((id) => nodes.includes(id))!,
      ),
    ],
    describe,
  };
}

function propertiesWithoutFaults(best: NodeId): Properties {
  return [
    always<GlobalState>('only the best history wins', (all) =>
      choices(all).every((leader) => leader === null || leader === best),
    ),
    eventually<GlobalState>('all settle', (all) => !choices(all).includes(null)),
  ];
}

function propertiesWithFaults(best: NodeId): Properties {
  return [
    sometimes<GlobalState>('all settle on the best history', (all) => choices(all).every((leader) => leader === best)),
    // This is why discovery must compare the histories again, and grant each epoch to only one server.
    sometimes<GlobalState>('two servers are elected at once', ({ nodes }) => {
      return Object.values(nodes).filter(({ state }) => state.role === 'elected').length > 1;
    }),
  ];
}

function isBehind(one: NodeId, other: NodeId, { histories, ranking }: ElectionModelOptions): boolean {
  const historyOf = (id: NodeId): string => histories[serverIds(histories.length).indexOf(id)]!.join();
  return ranking.indexOf(one) < ranking.indexOf(other) && historyOf(one) !== historyOf(other);
}

function choices({ nodes }: GlobalState): readonly (NodeId | null)[] {
  return Object.values(nodes).map(({ state }) => choiceOf(state));
}

function choiceOf({ role, election }: ZabState): NodeId | null {
  return role === 'joining' || role === 'elected' ? election.vote!.leader : null;
}

/** Exposes the deadlines in `election` as timers for the explorer. */
function exposeDeadlines(state: TimedZabState): void {
  normalize(state);
  state.timers['decide'] = state.election.decideAt < Infinity ? ARMED : Infinity;
  state.timers['resend'] = state.election.resendAt < Infinity ? ARMED : Infinity;
}

function untilSettled(machine: Server, state: TimedZabState): ReturnType<ElectionModel['create']> {
  const [choice, round] = [choiceOf(state), state.election.round];
  return {
    wakeAt: machine.wakeAt,
    state: () => state,
    step: (input, now) => {
      if (state.timers['decide'] === 0) state.election.decideAt = 0;
      if (state.timers['resend'] === 0) state.election.resendAt = 0;
      machine.step(input, now);
    },
    take: () => {
      const effects = machine.take();
      if (effects === NOTHING) return NOTHING;
      const leader = choiceOf(state);
      const isNew = leader !== null && (leader !== choice || state.election.round !== round);
      return {
        writes: effects.writes,
        messages: effects.messages.filter(({ message }) => message.type === 'notification'),
        outputs: isNew ? [{ output: { round: state.election.round, leader }, after: 0 }] : [],
      };
    },
  };
}

function keyOf(voter: NodeId, { round, leader }: ElectionResult): string {
  return `${voter} for ${leader} in round ${round}`;
}

function recordVote(history: ElectionHistory, { from, message }: Envelope<ZabMessage>): ElectionHistory {
  if (message.type !== 'notification') return history;
  const elected = message.state === 'leading' ? { ...history.elected, [from]: true as const } : history.elected;
  return { ...history, elected, cast: { ...history.cast, [keyOf(from, message)]: true } };
}

function isJustified(
  { cast, elected }: ElectionHistory,
  id: NodeId,
  settled: ElectionResult,
  voters: readonly NodeId[],
): boolean {
  if (settled.leader !== id && settled.leader in elected) return true;
  return voters.filter((voter) => keyOf(voter, settled) in cast).length > voters.length / 2;
}
