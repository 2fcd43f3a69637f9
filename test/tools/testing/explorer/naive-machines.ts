import type { NodeId } from '../../../../src/entries/core.ts';
import type { Envelope, MachinesState } from '../../../../src/entries/testing.ts';
import { runNode, type Action, type NaiveModel, type Node, type Outcome, type State } from './naive-node.ts';
import { canonical } from './naive.ts';

// A deliberately simple reference for `exploreMachines`. States are cloned and keyed by their canonical strings.
// Nothing is shared, interned or cached.

/** The combined state of all machines and the network. */
export type NaiveSystemState = MachinesState<unknown, State, unknown>;

/** The distinct outcomes of a step, over all combinations of its first two random draws. */
function outcomesOf(model: NaiveModel, id: NodeId, node: Node, action: Action): Outcome[] {
  const { draws = [0.5] } = model;
  const first = runNode(model, id, node, action, [draws[0]!, draws[0]!]);
  if (first.drawn === 0) return [first];
  const all = draws.flatMap((one) => draws.map((two) => runNode(model, id, node, action, [one, two])));
  return [...new Map(all.map((outcome) => [canonical([outcome.node, outcome.events]), outcome])).values()];
}

function createNode(model: NaiveModel, state: State): Node {
  const durable = (model.crashes ?? 0) > 0 ? structuredClone(state) : null;
  if (durable?.random !== undefined) durable.random = { a: 0, b: 0, c: 0, d: 0 };
  return { state, durable, pending: [], held: [], written: 0, stored: 0 };
}

/**
 * Normalizes in-flight messages by sorting them. An ordered network sorts only by sender and receiver. An unordered,
 * duplicating network also drops duplicates.
 */
export function normalizeMessages<Message>(
  model: Pick<NaiveModel, 'network'>,
  messages: Envelope<Message>[],
): Envelope<Message>[] {
  const { ordered = false, duplicating = false } = model.network ?? {};
  const text = ({ from, to, message }: Envelope<Message>): string =>
    canonical(ordered ? [from, to] : [from, to, message]);
  const sorted = messages.toSorted((a, b) => (text(a) < text(b) ? -1 : Number(text(a) > text(b))));
  return duplicating === true && !ordered
    ? sorted.filter((one, i) => i === 0 || text(one) !== text(sorted[i - 1]!))
    : sorted;
}

/** Applies a node's outcome to the state. `received` is the message that the node consumed. */
function applyOutcome(
  model: NaiveModel,
  state: NaiveSystemState,
  id: NodeId,
  { node, events }: Outcome,
  received?: Envelope<unknown>,
): NaiveSystemState {
  const { received: onReceived, sent: onSent, output: onOutput } = model.history ?? {};
  let { history } = state;
  if (received !== undefined) history = onReceived?.(history, received) ?? history;
  for (const event of events) {
    if (event.type === 'sent') history = onSent?.(history, event.envelope) ?? history;
    else history = onOutput?.(history, id, event.output) ?? history;
  }
  const sent = events.flatMap((event) => (event.type === 'sent' ? [event.envelope] : []));
  const messages = normalizeMessages(model, [...state.messages, ...sent]);
  return { ...state, nodes: { ...state.nodes, [id]: node }, messages, history };
}

/** All transitions from a state. */
export function successors(model: NaiveModel, state: NaiveSystemState): NaiveSystemState[] {
  const found: NaiveSystemState[] = [];
  const { ordered = false, duplicating = false, lossy = false } = model.network ?? {};
  const isNoop = (id: NodeId, { node, events }: Outcome): boolean => {
    return events.length === 0 && canonical(node) === canonical(state.nodes[id]);
  };
  const act = (from: NaiveSystemState, id: NodeId, node: Node, action: Action, always: boolean): void => {
    for (const outcome of outcomesOf(model, id, node, action)) {
      if (always || !isNoop(id, outcome)) found.push(applyOutcome(model, from, id, outcome));
    }
  };
  state.messages.forEach((envelope, i) => {
    const same = (other: Envelope<unknown>): boolean => {
      return ordered
        ? other.from === envelope.from && other.to === envelope.to
        : canonical(other) === canonical(envelope);
    };
    // Only the first message on an ordered link, or the first of several equal messages.
    if (state.messages.findIndex(same) < i) return;
    const { from, to, message } = envelope;
    const without = { ...state, messages: state.messages.toSpliced(i, 1) };
    const duplicated = { ...state, duplications: state.duplications + 1 };
    const limited =
      typeof duplicating === 'number' && state.duplications < duplicating ? [without, duplicated] : [without];
    const left = duplicating !== true ? limited : ordered ? [without, state] : [state];
    for (const outcome of outcomesOf(model, to, state.nodes[to]!, { type: 'message', from, message })) {
      for (const rest of left) {
        if (isNoop(to, outcome) && (!ordered || rest !== without)) continue;
        found.push(applyOutcome(model, rest, to, outcome, envelope));
      }
    }
    if (lossy === true) found.push(without);
    if (typeof lossy === 'number' && state.losses < lossy) found.push({ ...without, losses: state.losses + 1 });
  });
  for (const [id, node] of Object.entries(state.nodes)) {
    const wakes = model.create(id, structuredClone(node.state)).wakeAt < Infinity ? ['wake'] : [];
    const { timers } = node.state ?? {};
    const armed = timers === undefined ? wakes : Object.keys(timers).filter((name) => timers[name]! < Infinity);
    for (const timer of armed) {
      if (model.mayFire?.(id, timer, node.state) ?? true) act(state, id, node, { type: 'timer', timer }, false);
    }
    for (const peer of state.notices < (model.peerNotices ?? 0) ? model.nodes : []) {
      for (const up of peer === id ? [] : [false, true]) {
        const notified = { ...state, notices: state.notices + 1 };
        if (!(model.mayNotice?.(id, peer, up, node.state) ?? true)) continue;
        act(notified, id, node, { type: 'peer', id: peer, up }, false);
      }
    }
    if (node.pending.length > 0) act(state, id, node, { type: 'store' }, false);
    if (state.commands < (model.maxCommands ?? 1)) {
      const commanded = { ...state, commands: state.commands + 1 };
      for (const command of model.commands?.(id, node.state, state.commands) ?? []) {
        act(commanded, id, node, { type: 'command', command }, true);
      }
    }
    if (state.crashes >= (model.crashes ?? 0)) continue;
    for (let keep = 0; keep <= node.pending.flat().length; keep++) {
      const durable = structuredClone(node.durable);
      for (const write of node.pending.flat().slice(0, keep)) model.replay?.(durable, structuredClone(write));
      act({ ...state, crashes: state.crashes + 1 }, id, createNode(model, durable), { type: 'start' }, true);
    }
  }
  return found;
}

/**
 * The result of {@link naiveMachines}: each state and its depth, keyed by canonical string, and the number of
 * transitions plus initial states.
 */
export interface NaiveMachines {
  readonly states: ReadonlyMap<string, { readonly state: NaiveSystemState; readonly depth: number }>;
  readonly generated: number;
}

/** Explores machines breadth-first, to a depth. */
export function naiveMachines(
  model: NaiveModel,
  maxDepth: number,
  representative = (state: NaiveSystemState): NaiveSystemState => state,
): NaiveMachines {
  const states = new Map<string, { state: NaiveSystemState; depth: number }>();
  let generated = 0;
  const add = (found: NaiveSystemState, depth: number): void => {
    generated++;
    const state = representative(found);
    const inside = state.messages.length <= (model.network?.maxInFlight ?? Infinity) && (model.within?.(state) ?? true);
    if (inside && !states.has(canonical(state))) states.set(canonical(state), { state, depth });
  };
  const nodes = Object.fromEntries(model.nodes.map((id) => [id, createNode(model, model.initialState(id))]));
  let starts: NaiveSystemState[] = [
    {
      nodes,
      messages: [],
      history: model.history?.initial ?? null,
      crashes: 0,
      commands: 0,
      notices: 0,
      losses: 0,
      duplications: 0,
    },
  ];
  for (const id of model.nodes) {
    starts = starts.flatMap((state) =>
      outcomesOf(model, id, state.nodes[id]!, { type: 'start' }).map((outcome) =>
        applyOutcome(model, state, id, outcome),
      ),
    );
  }
  for (const start of starts) add(start, 1);
  for (const { state, depth } of states.values()) {
    if (depth < maxDepth) for (const next of successors(model, state)) add(next, depth + 1);
  }
  return { states, generated };
}
