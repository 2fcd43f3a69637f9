/**
 * Validators and parsers for the values that all commit protocols share: transaction names, participant lists, votes
 * and decisions.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import { listOf, nodeId, oneOf, type Parse } from '../../../core/fields.ts';
import { checkNodeId, isNodeId, type NodeId } from '../../../core/node-id.ts';
import { checkList } from '../../../core/options.ts';
import type { CommitDecision, HeuristicOutcome, Vote } from './participant.ts';

/** The most participants that a transaction may have. */
export const MAX_PARTICIPANTS = 64;

/**
 * Whether a value can name a transaction: 1 to 128 printable ASCII characters without spaces, and not a property of
 * `Object.prototype`.
 */
function isTransactionName(value: unknown): value is string {
  return isNodeId(value) && !(value in {});
}

/**
 * Validates and returns a transaction name.
 *
 * @throws InvalidOptionError
 */
export function checkTransaction(transaction: unknown): string {
  if (isTransactionName(transaction)) return transaction;
  const allowed = '1 to 128 printable ASCII characters without spaces, and not a property name of Object.prototype';
  throw new InvalidOptionError('transaction', transaction, allowed);
}

/** @throws InvalidOptionError */
export function checkNodeIds(option: string, ids: Iterable<NodeId>): readonly NodeId[] {
  return checkList(option, ids, 'node ids').map((id) => checkNodeId(option, id));
}

/** Validates, deduplicates and sorts the participants of a transaction. @throws InvalidOptionError */
export function checkParticipants(participants: Iterable<NodeId>): readonly NodeId[] {
  const distinct = [...new Set(checkNodeIds('participants', participants))].sort();
  if (distinct.length > 0 && distinct.length <= MAX_PARTICIPANTS) return distinct;
  throw new InvalidOptionError('participants', distinct.length, `a list of 1 to ${MAX_PARTICIPANTS} node ids`);
}

/** Copies the valid optional fields of `input` to `parsed`. */
export function withOptional<Value extends object>(
  parsed: Value | undefined,
  input: unknown,
  fields: Record<string, Parse<unknown>>,
): Value | undefined {
  if (parsed === undefined) return undefined;
  for (const name in fields) {
    const value = fields[name]!((input as Record<string, unknown>)[name]);
    if (value !== undefined) (parsed as Record<string, unknown>)[name] = value;
  }
  return parsed;
}

/** A message or record type without its optional fields, which {@link withOptional} parses. */
export type WithoutOptionalFields<Value> = Value extends unknown
  ? Omit<Value, 'journal' | 'journals' | 'usedLog' | 'asks' | 'aborted' | 'outcome' | 'forgetful' | 'unproven'>
  : never;

// Parses a transaction name. This parser and those below cover the fields that all protocols share.
export const transaction: Parse<string> = (input) => (isTransactionName(input) ? input : undefined);
export const participants: Parse<NodeId[]> = /* @__PURE__ */ listOf(nodeId, MAX_PARTICIPANTS);
export const decision = /* @__PURE__ */ oneOf<CommitDecision>('committed', 'aborted');
export const vote = /* @__PURE__ */ oneOf<Vote>('yes', 'no', 'read-only');
export const heuristic = /* @__PURE__ */ oneOf<HeuristicOutcome | null>('committed', 'aborted', 'mixed', null);
