import type { NodeId } from '../../../base/core/node-id.js';
import { handleAccept, handlePrepare, handleRead } from './acceptor.js';
import type { RegisterCommand } from './commands.js';
import { collectLater, isAnswer, output, type Context, type OwnItem } from './context.js';
import { handleCollect, sweep } from './deletion.js';
import type { ItemType, RegisterItems, RegisterMessage } from './messages.js';
import { begin, handleAccepted, handleReport } from './proposer.js';
import { askOn, handleRecover, handleRegisters, recover } from './recovery.js';
import { handleRefused, repeat, retry } from './repetition.js';
import { submit } from './round.js';
import type { OwnAnswer } from './state.js';

type Handlers = {
  readonly [Type in ItemType]: (registers: Context, from: NodeId, item: RegisterItems[Type]) => void;
};

const HANDLERS: Handlers = {
  read: handleRead,
  prepare: handlePrepare,
  accept: handleAccept,
  collect: handleCollect,
  report: handleReport,
  accepted: handleAccepted,
  refused: handleRefused,
};

/** Handles a message. Ignores senders that are not members. */
export function receive(registers: Context, from: NodeId, message: RegisterMessage): void {
  const { members, id } = registers.options;
  if (from === id || !members.includes(from)) return;
  if (message.type === 'registers') return handleRegisters(registers, from, message);
  if (message.type === 'recover') {
    if (message.ballot.proposer === from) handleRecover(registers, from, message);
    return;
  }
  if (!registers.state.admitted) return; // this node may have lost promises and votes
  for (const item of message.items) handle(registers, from, message.type, item);
}

/** Dispatches an item. A request must carry a ballot of its sender, and a reply a ballot of this node. */
function handle(registers: Context, from: NodeId, type: ItemType, item: RegisterItems[ItemType]): void {
  if (item.ballot.proposer !== (isAnswer(type) ? registers.options.id : from)) return;
  const handler = HANDLERS[type] as (registers: Context, from: NodeId, item: RegisterItems[ItemType]) => void;
  handler(registers, from, item);
}

/** Handles a command from the host. */
export function runCommand(registers: Context, command: RegisterCommand): void {
  const { state, options, now } = registers;
  if (command.type === 'limit') {
    (state.limits ??= {})[command.peer] = command.maxBytes;
    return;
  }
  const { type: kind, id, key } = command;
  if (state.pending >= options.maxPendingChanges) {
    return output(registers, { type: 'failed', id, reason: 'overloaded', cause: null });
  }
  const { name, argument, once } = kind === 'change' ? command : { name: '', argument: null, once: null };
  submit(registers, key, { id, kind, name, argument, once, deadline: now + options.changeTimeoutMs });
}

/** Runs the timers that are due. */
export function wake(registers: Context): void {
  const { state, now } = registers;
  const { timers } = state;
  if (timers.start <= now) {
    timers.start = Infinity;
    if (!state.admitted) recover(registers);
    collectLater(registers);
  }
  if (timers.recover <= now) askOn(registers);
  if (timers.collect <= now) sweep(registers);
  if (timers.repeat <= now) repeat(registers);
  retry(registers);
}

/** Ends a turn: starts the ready rounds and delivers this node's items to itself, until no work is left. */
export function finishTurn(registers: Context): void {
  const { options, turn } = registers;
  let items: readonly OwnItem[];
  do {
    const { ready, ownQuestions } = turn;
    turn.ready = [];
    turn.ownQuestions = [];
    for (const key of ready) begin(registers, key);
    items = [...ownQuestions, ...takeOwnAnswers(registers)];
    for (const { type, item } of items) handle(registers, options.id, type, item);
  } while (items.length + turn.ready.length + turn.ownQuestions.length > 0);
}

/** Takes the local acceptor's replies to the local proposer. Like all replies, they wait for their writes. */
function takeOwnAnswers({ state }: Context): OwnAnswer[] {
  const { ownAnswers, stored } = state;
  if (ownAnswers.length === 0 || ownAnswers[0]!.after > stored) return [];
  const waiting = ownAnswers.findIndex(({ after }) => after > stored);
  return ownAnswers.splice(0, waiting < 0 ? ownAnswers.length : waiting);
}
