import { NOTHING, type Input, type NodeId } from '../../../../src/entries/core.ts';
import type { Envelope, ExploredNode, MachineModel } from '../../../../src/entries/testing.ts';
import { drawsTaken, scriptedRandom } from '../../../../src/tools/testing/explorer/scripted-random.ts';
import { canonical } from './naive.ts';

/** The fields of a machine's state that the explorer understands. */
export type State = { timers?: Record<string, number>; random?: ReturnType<typeof scriptedRandom> } | null;
/** A node between two steps. */
export type Node = { -readonly [Key in keyof ExploredNode<State>]: ExploredNode<State>[Key] };
/** A message or output that a node emits. */
export type Event = { type: 'sent'; envelope: Envelope<unknown> } | { type: 'output'; output: unknown };
/** An event that is held back until write number `after` is durable. */
export interface HeldEvent {
  readonly after: number;
  readonly event: Event;
}

/** The result of one step: the new node, its events and the number of random draws. */
export type Outcome = { node: Node; events: Event[]; drawn: number };
/** A model of the naive explorer. */
export type NaiveModel = MachineModel<unknown, unknown, unknown, unknown, State, unknown>;
/** An action that can be applied to a node. */
export type Action = Input<unknown, unknown> | { type: 'start' | 'store' } | { type: 'timer'; timer: string };

/**
 * Performs one step: runs the machine from `before` until it has no more effects. Clones everything and caches nothing.
 */
export function runNode(model: NaiveModel, id: NodeId, before: Node, action: Action, draws: [number, number]): Outcome {
  const node = structuredClone(before);
  if (node.state?.random !== undefined) node.state.random = scriptedRandom(...draws);
  if (action.type === 'timer' && node.state?.timers !== undefined) node.state.timers[action.timer] = 0;
  const machine = model.create(id, node.state);
  const now = action.type === 'timer' && node.state?.timers === undefined ? Math.max(0, machine.wakeAt) : 0;
  const [events, inputs]: [Event[], Input<unknown, unknown>[]] = [[], []];
  const release = (): void => {
    const held = node.held as HeldEvent[];
    node.held = held.filter(({ after }) => after > node.stored);
    for (const { after, event } of held) {
      if (after > node.stored) continue;
      if (event.type === 'output' || model.nodes.includes(event.envelope.to)) events.push(event);
      if (event.type !== 'output') continue;
      for (const command of model.answer?.(id, event.output) ?? []) inputs.push({ type: 'command', command });
    }
  };
  const store = (writes: readonly unknown[]): void => {
    if (node.durable !== null) for (const write of writes) model.replay?.(node.durable, structuredClone(write));
    node.stored += writes.length;
    release();
    inputs.push({ type: 'stored', upTo: node.stored });
  };
  const drain = (): void => {
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      node.written += effects.writes.length;
      if (effects.writes.length > 0 && model.storage === 'later') node.pending = [...node.pending, effects.writes];
      else if (effects.writes.length > 0) store(effects.writes);
      const sent = effects.messages.map(({ to, message, after }) => {
        return { after, event: { type: 'sent', envelope: { from: id, to, message } } };
      });
      const outputs = effects.outputs.map(({ output, after }) => ({ after, event: { type: 'output', output } }));
      node.held = [...node.held, ...sent, ...outputs];
      release();
    }
  };
  if (action.type === 'store') {
    const [oldest, ...pending] = node.pending;
    node.pending = pending;
    store(oldest!);
  } else if (action.type === 'timer' || (action.type === 'start' && machine.wakeAt <= 0)) {
    inputs.push({ type: 'wake' });
  } else if (action.type !== 'start') inputs.push(action as Input<unknown, unknown>);
  drain();
  for (let input = inputs.shift(); input !== undefined; input = inputs.shift()) {
    machine.step(input, now);
    drain();
  }
  return { node, events, drawn: normalizeNode(model, node) };
}

/**
 * Normalizes held events: outputs first in their original order, then sorted messages. Keeps the order if the network
 * or the history can observe it.
 */
export function sortHeldEvents(model: NaiveModel, held: readonly HeldEvent[]): HeldEvent[] {
  if (model.network?.ordered === true || model.history?.sent !== undefined) return [...held];
  const of = (type: string): HeldEvent[] => held.filter(({ event }) => event.type === type);
  return [...of('output'), ...of('sent').sort((a, b) => (canonical(a) < canonical(b) ? -1 : 1))];
}

/** Brings a node into its normal form, and returns how many random numbers it drew. */
function normalizeNode(model: NaiveModel, node: Node): number {
  const { timers, random } = node.state ?? {};
  if (model.renumber !== undefined && node.stored > 0) {
    const by = node.stored;
    model.renumber(node.state, by);
    node.held = (node.held as HeldEvent[]).map((one) => ({ ...one, after: one.after - by }));
    node.written -= by;
    node.stored = 0;
  }
  for (const name in timers) if (timers[name]! < Infinity) timers[name] = 1e15;
  const drawn = random === undefined ? 0 : drawsTaken(random);
  if (random !== undefined) Object.assign(random, { a: 0, b: 0, c: 0, d: 0 });
  model.normalize?.(node.state);
  node.held = sortHeldEvents(model, node.held as HeldEvent[]);
  return drawn;
}
