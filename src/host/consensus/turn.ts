/**
 * A turn is a batch of inputs to a protocol machine, after which the host collects the effects with `take`. These
 * helpers dispatch the inputs and accumulate the effects.
 */
import { NOTHING, type Decision, type Effects, type Input, type Outgoing } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';

/**
 * A protocol's handler for each kind of machine input: messages, commands, completed writes, connection changes and
 * timers.
 */
export interface TurnRules<Node, Message, Command> {
  readonly receive: (node: Node, from: NodeId, message: Message) => void;
  readonly runCommand: (node: Node, command: Command) => void;
  /** Called when all writes up to number `upTo` are durable. */
  readonly stored: (node: Node, upTo: number) => void;
  readonly peerChanged: (node: Node, id: NodeId) => void;
  readonly wake: (node: Node) => void;
}

/** Passes one input to its handler. */
export function dispatchInput<Node extends { now: number }, Message, Command>(
  node: Node,
  rules: TurnRules<Node, Message, Command>,
  input: Input<Message, Command>,
  now: number,
): void {
  node.now = now;
  switch (input.type) {
    case 'message':
      return rules.receive(node, input.from, input.message);
    case 'command':
      return rules.runCommand(node, input.command);
    case 'stored':
      return rules.stored(node, input.upTo);
    case 'peer':
      return rules.peerChanged(node, input.id);
    case 'wake':
      return rules.wake(node);
  }
}

/**
 * The writes, messages and outputs that a machine has produced since its last `take`. Each list starts as a shared
 * empty array (from `NOTHING`), so append to it only with `addEffect`.
 */
export interface PendingEffects<Message, Output, Write> {
  writes: readonly Write[];
  messages: readonly Outgoing<Message>[];
  outputs: readonly Decision<Output>[];
}

/** Returns the accumulated effects, and resets the lists to empty. */
export function takeEffects<Message, Output, Write>(
  turn: PendingEffects<Message, Output, Write>,
): Effects<Message, Output, Write> {
  const { writes, messages, outputs } = turn;
  if (writes.length + messages.length + outputs.length === 0) return NOTHING;
  turn.writes = NOTHING.writes;
  turn.messages = NOTHING.messages;
  turn.outputs = NOTHING.outputs;
  return { writes, messages, outputs };
}
