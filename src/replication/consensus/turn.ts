import { NOTHING, type Decision, type Effects, type Input, type Outgoing } from '../../base/core/machine.js';
import type { NodeId } from '../../base/core/node-id.js';

/** How a protocol takes each kind of input in. */
export interface TurnRules<Node, Message, Command> {
  readonly receive: (node: Node, from: NodeId, message: Message) => void;
  readonly runCommand: (node: Node, command: Command) => void;
  /** Writes up to this one are durable. */
  readonly stored: (node: Node, upTo: number) => void;
  readonly peerChanged: (node: Node, id: NodeId) => void;
  readonly wake: (node: Node) => void;
}

/** Takes one input in. */
export function takeIn<Node extends { now: number }, Message, Command>(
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

/** Effects in the making. They begin as those of `NOTHING`, and are added by `addEffect`. */
export interface EffectsInTheMaking<Message, Output, Write> {
  writes: readonly Write[];
  messages: readonly Outgoing<Message>[];
  outputs: readonly Decision<Output>[];
}

/** Hands the effects of a turn over; the next one begins without any. */
export function takeEffects<Message, Output, Write>(
  turn: EffectsInTheMaking<Message, Output, Write>,
): Effects<Message, Output, Write> {
  const { writes, messages, outputs } = turn;
  if (writes.length + messages.length + outputs.length === 0) return NOTHING;
  turn.writes = NOTHING.writes;
  turn.messages = NOTHING.messages;
  turn.outputs = NOTHING.outputs;
  return { writes, messages, outputs };
}
