/** Computes a CASPaxos register's next value, by running the requested change functions on its current value. */
import { isPromise } from '../../core/callback-results.ts';
import { sizeOf } from '../../core/codec/plain-size.ts';
import { describeValue } from '../../core/errors.ts';
import { isError } from '../../core/reason.ts';
import type { Once, RegisterFailure } from './commands.ts';
import { smallestLimit, type Context } from './context.ts';
import { contentOf, type Accepted } from './messages.ts';
import { ClientTable } from './once.ts';
import type { ResolvedRegisterOptions } from './options.ts';
import { deepCopy, getOwn } from './value.ts';

/** An operation on a register, requested by the host or by the node itself. */
export interface Change {
  /** The id that the host gave the operation; 0 if no caller is waiting. */
  id: number;
  /** `spread` proposes the current value unchanged, so that all members accept it. */
  readonly kind: 'change' | 'read' | 'delete' | 'spread';
  /** The name of the change function; empty for other kinds. */
  readonly name: string;
  readonly argument: unknown;
  /** The client and sequence number by which retries are deduplicated; `null` if the change will not be retried. */
  readonly once: Once | null;
  /** The time at which the operation times out. */
  readonly deadline: number;
}

/** The result of a change. */
export interface Result {
  /** The register's value after the change. */
  readonly value: unknown;
  readonly failure: RegisterFailure | 'superseded' | null;
  /** What the change function threw. */
  readonly cause: string | null;
}

/** The results of several consecutive changes. */
export interface Changed extends Omit<Accepted, 'accepted'> {
  readonly results: readonly Result[];
}

/** A batch of changes as it was proposed in one ballot. */
export interface Attempt extends Changed {
  /** The round of the ballot in which the changes were proposed. */
  readonly round: number;
}

/** Applies a batch of changes in order, starting from `current`. A failed change leaves the value unchanged. */
export function applyChanges(context: Context, current: Accepted, batch: readonly Change[]): Changed {
  const { options } = context;
  const limit = smallestLimit(context);
  const clients = new ClientTable(current, options);
  let { value } = current;
  const results = batch.map((change): Result => {
    const { once } = change;
    if (change.kind === 'delete') clients.forgetClients();
    const earlier = once && clients.earlierResult(once);
    if (earlier !== null) return earlier;
    const result = enforceSizeLimit(applyChange(options, value, change), value, limit - clients.reservedBytes);
    value = result.value;
    if (once !== null) clients.recordResult(once, result);
    return result;
  });
  if (value === current.value && !clients.isChanged) return { ...contentOf(current), results };
  return { ...clients.contentWith(value, Math.min(limit, options.maxMessageBytes)), results };
}

/** Fails a change whose value exceeds a member's message limit. Such a value could block all later changes. */
function enforceSizeLimit(result: Result, before: unknown, maxBytes: number): Result {
  if (result.value === before || maxBytes === Infinity || sizeOf(result.value) <= maxBytes) return result;
  return { value: before, failure: 'too-large', cause: `${maxBytes}` };
}

function applyChange(options: ResolvedRegisterOptions, value: unknown, { kind, name, argument }: Change): Result {
  if (kind === 'delete') return { value: null, failure: null, cause: null };
  if (kind !== 'change') return { value, failure: null, cause: null };
  const change = getOwn(options.changes, name) as ((value: unknown, argument: unknown) => unknown) | undefined;
  if (change === undefined) return { value, failure: 'rejected', cause: `there is no change function ${name}` };
  try {
    const next = change(deepCopy(value), deepCopy(argument));
    const size = sizeOf(next);
    if (size === Infinity) {
      if (isPromise(next)) next.then(null, () => {}); // the caller gets the error below
      const requirement = `${name} must return the next value as plain data, or null to delete the register`;
      return { value, failure: 'rejected', cause: `${requirement}; it returned ${describeValue(next)}` };
    }
    if (size > options.maxValueBytes) return { value, failure: 'too-large', cause: null };
    return { value: deepCopy(next), failure: null, cause: null };
  } catch (error) {
    return { value, failure: 'rejected', cause: isError(error) ? error.message : String(error) };
  }
}
