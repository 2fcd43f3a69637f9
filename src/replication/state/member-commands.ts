/** A member's own commands overcome two refusals that are final for a client, so that the member can always start. */
import { isQuorateError } from '../../base/core/errors.ts';
import type { NodeId } from '../../base/core/node-id.ts';
import type { CallOptions } from '../../io/requests/call-options.ts';
import { encodeSessionCommand } from '../sessions/session-command.ts';
import { isBatch, splitBatch } from './batch.ts';
import { notRunError, type CommandAnswer } from './call-result.ts';
import { belongsToPart } from './combine.ts';
import type { CommandService } from './command-service.ts';
import type { CollectionMachine } from './machine.ts';
import type { Peers } from './peers.ts';
import type { Dispatcher } from './updates/dispatcher.ts';
import { READ } from './watches/protocol.ts';

/** The components that {@link proposeForMember} uses. */
export interface MemberCommandParts {
  readonly machine: CollectionMachine;
  readonly commands: CommandService;
  readonly dispatcher: Dispatcher;
  readonly peers: Peers;
}

/** How often a member's request for a session is repeated. Concurrent requests compete for the same freed slot. */
const MAX_EVICTIONS = 32;

/** Proposes a member's command, or a batch of them, which is answered with a list. */
export async function proposeForMember(
  parts: MemberCommandParts,
  member: NodeId,
  command: Uint8Array,
  options?: CallOptions,
): Promise<CommandAnswer | readonly CommandAnswer[]> {
  let answer: CommandAnswer | readonly CommandAnswer[];
  try {
    answer = await parts.commands.propose(command, options);
  } catch (error) {
    if (!isQuorateError(error, 'unknown-function') || !(await tryAppoint(parts, member, command))) throw error;
    answer = await parts.commands.propose(command, options);
  }
  if (!isBatch(command) || !Array.isArray(answer))
    return isTableFull(answer) ? openByEviction(parts, command, answer) : answer;
  const answers = answer as readonly CommandAnswer[];
  if (!answers.some(isTableFull)) return answers;
  return Promise.all(splitBatch(command).map((each, at) => openByEviction(parts, each, answers[at]!)));
}

/**
 * Makes the member the acting primary, because its release has a command that the primary lacks. Built-in states are
 * excluded: their callers fall back to older commands, which keeps a rollback possible.
 */
async function tryAppoint(parts: MemberCommandParts, member: NodeId, command: Uint8Array): Promise<boolean> {
  const { machine, dispatcher, peers } = parts;
  const unknownCalls = machine.newCallsIn(command).filter(({ name }) => !machine.contents.store.hasCommand(name));
  if (machine.isBuiltIn || machine.contents.chain === null) return false;
  if (unknownCalls.some(({ name }) => belongsToPart(name))) return false;
  // Wait until the member has applied the log. Otherwise all commands would wait for that.
  if (member !== peers.id) await peers.ask(member, READ).catch((error: unknown) => Promise.reject(notRunError(error)));
  return dispatcher.appoint(member);
}

function isTableFull(answer: CommandAnswer | readonly CommandAnswer[]): answer is CommandAnswer {
  return (answer as { readonly reason?: string }).reason === 'too-many-sessions';
}

/**
 * Repeats a request for a session that found the table full, after closing the session that has been idle longest. That
 * is an ordinary `close` command, so members of every version apply it alike.
 */
async function openByEviction(
  { machine, commands }: MemberCommandParts,
  open: Uint8Array,
  firstAnswer: CommandAnswer,
): Promise<CommandAnswer> {
  let answer = firstAnswer;
  for (let left = MAX_EVICTIONS; left > 0 && isTableFull(answer); left--) {
    // The timestamp 0 does not advance the sessions' time.
    const close = encodeSessionCommand({ type: 'close', stampMs: 0, session: machine.longestIdleSession ?? 0 });
    // Propose both in the same tick, so that no client takes the free slot.
    [, answer] = await Promise.all([commands.propose(close), commands.propose(open)]);
  }
  return answer;
}
