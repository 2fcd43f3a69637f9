/** A member's own commands overcome a refusal that is final for a client, so that the member can always start. */
import { isQuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { notRunError } from '../../core/outcome.ts';
import type { CommandAnswer } from './call-result.ts';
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

/** Proposes a member's command, or a batch of them, which is answered with a list. */
export async function proposeForMember(
  parts: MemberCommandParts,
  member: NodeId,
  command: Uint8Array,
  options?: CallOptions,
): Promise<CommandAnswer> {
  try {
    return await parts.commands.propose(command, options);
  } catch (error) {
    if (!isQuorateError(error, 'unknown-function') || !(await tryAppoint(parts, member, command))) throw error;
    return parts.commands.propose(command, options);
  }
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
