import { NOTHING, type Decision, type NodeId } from '../../../../src/entries/core.ts';
import { always, sometimes, type NetworkModel } from '../../../../src/entries/testing.ts';
import { replay, type ZabOutput, type ZabState } from '../../../../src/entries/zab.ts';
import { payloadBytes } from '../../../../src/host/consensus/entry-size.ts';
import type { LeaderLogCommand } from '../../../../src/raft/leader-log/commands.ts';
import type { Entry } from '../../../../src/raft/leader-log/entry.ts';
import { newElection } from '../../../../src/replication/zab/state.ts';
import { applyAtOnce, describe, FIRST_TERM, normalize, renumber, serverIds, sortById } from '../leader-log.ts';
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
import {
  invariants,
  withSequence,
  type Broadcast,
  type Sequence,
  type Transaction,
  type ZabHistory,
} from './invariants.ts';

/** Options for {@link zab}. */
export interface ZabModelOptions {
  readonly servers: number;
  /** How many epochs may be proposed. */
  readonly epochs: number;
  /** How many updates primaries send in all. */
  readonly updates: number;
  readonly network: NetworkModel;
  /** How many updates may be uncommitted before the next is refused. @defaultValue all */
  readonly window?: number;
  /** @defaultValue 0 */
  readonly crashes?: number;
  /** With `later`, a crash may fall between any two writes. @defaultValue `'atOnce'` */
  readonly storage?: 'atOnce' | 'later';
  /** Whether the oracle may name `leader` to a server that has promised `epoch`. @defaultValue always */
  readonly mayName?: (id: NodeId, leader: NodeId, epoch: number) => boolean;
  /** When a leader may start acting as the primary. @defaultValue when `lead()` would resolve */
  readonly mayBegin?: (state: ZabState) => boolean;
  readonly bug?: Bug | undefined;
}

/** A server's state plus its host's. A crash loses the delivered updates and the primary session. */
interface HostedState extends TimedZabState {
  delivered: Sequence;
  /** The last update that the server sent as primary. */
  sent: Broadcast | null;
}

type Command = LeaderLogCommand | { readonly type: 'send'; readonly update: Broadcast };

type Output =
  | ZabOutput
  | { readonly type: 'sent'; readonly update: Broadcast }
  | { readonly type: 'delivered'; readonly sequence: Sequence };

/** A model of the production Zab machine, without leader election. */
export type ZabModel = ModelOf<Command, Output, HostedState, ZabHistory>;

type GlobalState = StateOf<ZabModel>;

/**
 * Models discovery, synchronisation and broadcast. As in the paper, an oracle replaces the election: with one timer per
 * candidate, it can name any leader to any non-leader at any time, regardless of their histories. A leader may time out
 * on its quorum at any time.
 */
export function zab(options: ZabModelOptions): ZabModel {
  const { servers, epochs, updates, window = updates, mayName = () => true, mayBegin = isSettled, bug } = options;
  const nodes = serverIds(servers);
  const lastEpoch = FIRST_TERM + epochs;
  const maxUncommittedBytes = Math.max(1, window * payloadBytes(payloadOf({ epoch: 0, id: 0 })));
  return {
    nodes,
    initialState: (id) => {
      const state = bootstrapState(id, nodes);
      const timers = { ...state.timers, ...Object.fromEntries(nodes.map((name) => [name, ARMED])) };
      return { ...state, timers, delivered: [], sent: null };
    },
    create: (id, state) => wrapMachine(createServer({ id, maxUncommittedBytes }, state, bug), state, nodes),
    replay,
    network: options.network,
    crashes: options.crashes ?? 0,
    storage: options.storage ?? 'atOnce',
    mayFire: (id, timer, { role, currentTerm, hardStateWrite }) => {
      if (currentTerm >= lastEpoch) return false;
      if (role === 'leader') return timer === 'quorum';
      // No message is sent while a promise is being written, so the oracle can wait until the write ends.
      return nodes.includes(timer) && hardStateWrite === 0 && mayName(id, timer, currentTerm);
    },
    within: (all) =>
      Object.values(all.nodes).every(({ state }) => state.currentTerm <= lastEpoch) && isFollowerInfoBounded(all),
    maxCommands: updates,
    commands: (_, state, commandCount) =>
      nextUpdates(state, commandCount + 1, mayBegin).map((update) => ({ type: 'send', update })),
    answer: (id, output) => (output.type === 'apply' ? applyAtOnce(id, output) : []),
    normalize: normalizeHosted,
    renumber,
    history: { initial: { leaders: {}, broadcasts: [], sequences: [] }, output: recordOutput },
    properties: [
      ...Object.entries(invariants).map(([name, holds]) => always<GlobalState>(name, ({ history }) => holds(history))),
      ...expectations(options),
    ],
    describe,
  };
}

/** Without the election, no rule prefers a server. */
export function zabSymmetry(servers: number): NonNullable<ZabModel['symmetry']> {
  const renamed = <T>(value: T, rename: <Part>(part: Part) => Part): T => sortById(rename(value));
  return { groups: [serverIds(servers)], state: renamed, message: renamed, write: renamed };
}

/** Reachability goals, which show that the model is not vacuous. */
function expectations({ epochs, updates }: ZabModelOptions): NonNullable<ZabModel['properties']> {
  return [
    sometimes<GlobalState>('all deliver every update', ({ nodes }) =>
      Object.values(nodes).every(({ state }) => state.delivered.length > updates),
    ),
    sometimes<GlobalState>('every epoch is established', ({ history }) =>
      history.sequences.some((sequence) => sequence.filter(({ id }) => id === 0).length === epochs),
    ),
  ];
}

/**
 * Stops the oracle from flooding the network: allows one FOLLOWERINFO in flight, and only to a server that can count
 * it.
 */
function isFollowerInfoBounded({ nodes, messages }: GlobalState): boolean {
  const [first, second] = messages.filter(({ message }) => message.type === 'followerInfo');
  return (
    first === undefined || (second === undefined && ['elected', 'prospective'].includes(nodes[first.to]!.state.role))
  );
}

/** The leader has committed its NEWLEADER and applied its whole log. */
function isSettled({ lastApplied, log }: ZabState): boolean {
  return lastApplied === log.lastIndex;
}

/**
 * The first update of a new primary session, or the next update of the previous session, since the application may not
 * yet know that it has ended.
 */
function nextUpdates(state: HostedState, id: number, mayBegin: (state: ZabState) => boolean): readonly Broadcast[] {
  const { role, currentTerm: epoch, sent, delivered } = state;
  if (role !== 'leader') return [];
  const first = sent?.epoch !== epoch && mayBegin(state) ? [{ epoch, id, basis: delivered }] : [];
  return sent === null ? first : [...first, { ...sent, id }];
}

function wrapMachine(machine: Server, state: HostedState, names: readonly NodeId[]): ReturnType<ZabModel['create']> {
  const extraOutputs: Decision<Output>[] = [];
  return {
    wakeAt: machine.wakeAt,
    state: () => state,
    step: (input, now) => {
      const named = names.find((name) => state.timers[name] === 0);
      if (named !== undefined) settleOn(state, named);
      if (input.type !== 'command') return machine.step(input, now);
      const { command } = input;
      if (command.type === 'send') extraOutputs.push({ output: { type: 'sent', update: command.update }, after: 0 });
      machine.step({ type: 'command', command: command.type === 'send' ? bind(state, command.update) : command }, now);
    },
    take: () => {
      const effects = machine.take();
      if (effects === NOTHING) return NOTHING;
      for (const { output, after } of effects.outputs) {
        if (output.type !== 'apply') continue;
        state.delivered = [...state.delivered, ...output.entries.flatMap(transactionOf)];
        extraOutputs.push({ output: { type: 'delivered', sequence: state.delivered }, after });
      }
      const messages = effects.messages.filter(({ message }) => message.type !== 'notification');
      return { ...effects, messages, outputs: [...extraOutputs.splice(0), ...effects.outputs] };
    },
  };
}

/** Applies the oracle's choice: the server's election ends with this leader. */
function settleOn(state: HostedState, leader: NodeId): void {
  state.timers[leader] = ARMED;
  state.role = 'looking';
  state.election = { ...newElection(0), vote: { leader, epoch: 0, index: 0 }, decideAt: 0 };
}

/** Chains an update to its predecessor in the same epoch, as `lead()` does. */
function bind(state: HostedState, update: Broadcast): LeaderLogCommand {
  const order = { term: update.epoch, after: state.sent?.epoch === update.epoch ? state.sent.id : 0 };
  state.sent = update;
  return { type: 'proposeInOrder', id: update.id, payloads: [payloadOf(update)], order };
}

function payloadOf({ epoch, id }: Transaction): Uint8Array {
  return Uint8Array.of(epoch, id);
}

function transactionOf(entry: Entry): readonly Transaction[] {
  if (entry.type === 'command') return [{ epoch: entry.data[0]!, id: entry.data[1]! }];
  return entry.type === 'noop' ? [{ epoch: entry.term, id: 0 }] : [];
}

/**
 * Normalizes a state: followers count as silent for long, and `joining` becomes `follower`, since the two differ only
 * in elections.
 */
function normalizeHosted(state: HostedState): void {
  normalize(state);
  for (const peer of state.peers) peer.heardAt = -Infinity;
  if (state.role !== 'leader') Object.assign(state, { termStartIndex: 0, backlogBytes: 0, settledIndex: 0 });
  if (state.role !== 'joining') return;
  state.role = 'follower';
  state.election = newElection(0);
}

function recordOutput(history: ZabHistory, id: NodeId, output: Output): ZabHistory {
  if (output.type === 'delivered') return withSequence(history, output.sequence);
  if (output.type === 'sent') return { ...history, broadcasts: [...history.broadcasts, output.update] };
  if (output.type !== 'role' || output.role !== 'leader') return history;
  return { ...history, leaders: { ...history.leaders, [output.term]: [...(history.leaders[output.term] ?? []), id] } };
}
