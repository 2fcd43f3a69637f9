/**
 * Routes the messages, commands and timers of the CASPaxos machine to their handlers. An item is one request or reply
 * about one register. A node is `admitted` once it has recovered the other members' data.
 */
import type { NodeId } from '../../core/node-id.ts';
import { handleAccept, handlePrepare, handleRead } from './acceptor.ts';
import type { RegisterCommand } from './commands.ts';
import { scheduleCollection, isReply, output, type Context, type LoopbackItem } from './context.ts';
import { handleCollect, sweep } from './deletion.ts';
import type { ItemType, RegisterItems, RegisterMessage } from './messages.ts';
import { PATCH_CREDIT } from './patches.ts';
import { startRound, handleAccepted, handleReport } from './proposer.ts';
import { requestPages, handleRecover, handleRegisters, recover } from './recovery.ts';
import { handleRefused, resendPending, retry } from './retries.ts';
import { submit } from './round.ts';
import type { OwnAnswer } from './state.ts';

type Handlers = {
  readonly [Type in ItemType]: (context: Context, from: NodeId, item: RegisterItems[Type]) => void;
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
export function receive(context: Context, from: NodeId, message: RegisterMessage): void {
  const { members, id } = context.options;
  if (from === id || !members.includes(from)) return;
  if (message.type === 'registers') return handleRegisters(context, from, message);
  if (message.type === 'recover') {
    if (message.ballot.proposer === from) handleRecover(context, from, message);
    return;
  }
  if (!context.state.admitted) return; // this node may have lost promises and votes
  for (const item of message.items) handle(context, from, message.type, item);
}

/** Dispatches an item. A request must carry a ballot of its sender, and a reply a ballot of this node. */
function handle(context: Context, from: NodeId, type: ItemType, item: RegisterItems[ItemType]): void {
  if (item.ballot.proposer !== (isReply(type) ? context.options.id : from)) return;
  // The sender supports delta-encoded proposals, so renew the number of them that it may be sent. See `patches.ts`.
  if (item.acceptsPatches === true && from !== context.options.id)
    (context.state.patchCredit ??= {})[from] = PATCH_CREDIT;
  const handler = HANDLERS[type] as (context: Context, from: NodeId, item: RegisterItems[ItemType]) => void;
  handler(context, from, item);
}

/** Handles a command from the host. */
export function runCommand(context: Context, command: RegisterCommand): void {
  const { state, options, now } = context;
  if (command.type === 'limit') {
    (state.limits ??= {})[command.peer] = command.maxBytes;
    return;
  }
  const { type: kind, id, key } = command;
  if (state.pending >= options.maxPendingChanges) {
    return output(context, { type: 'failed', id, reason: 'overloaded', cause: null });
  }
  const { name, argument, once } = kind === 'change' ? command : { name: '', argument: null, once: null };
  submit(context, key, { id, kind, name, argument, once, deadline: now + options.changeTimeoutMs });
}

/** Runs the timers that are due. */
export function wake(context: Context): void {
  const { state, now } = context;
  const { timers } = state;
  if (timers.start <= now) {
    timers.start = Infinity;
    if (!state.admitted) recover(context);
    scheduleCollection(context);
  }
  if (timers.recover <= now) requestPages(context);
  if (timers.collect <= now) sweep(context);
  if (timers.repeat <= now) resendPending(context);
  retry(context);
}

/**
 * Runs after each batch of inputs: starts the ready rounds and delivers this node's items to itself, until no work is
 * left.
 */
export function finishTurn(context: Context): void {
  const { options, turn } = context;
  let items: readonly LoopbackItem[];
  do {
    const { ready, loopbackRequests } = turn;
    turn.ready = [];
    turn.loopbackRequests = [];
    for (const key of ready) startRound(context, key);
    items = [...loopbackRequests, ...takeLoopbackReplies(context)];
    for (const { type, item } of items) handle(context, options.id, type, item);
  } while (items.length + turn.ready.length + turn.loopbackRequests.length > 0);
}

/** Dequeues the local acceptor's replies to the local proposer, once the writes that they depend on are durable. */
function takeLoopbackReplies({ state }: Context): OwnAnswer[] {
  const { ownAnswers, stored } = state;
  if (ownAnswers.length === 0 || ownAnswers[0]!.after > stored) return [];
  const waiting = ownAnswers.findIndex(({ after }) => after > stored);
  return ownAnswers.splice(0, waiting < 0 ? ownAnswers.length : waiting);
}
