/** The stored links between a child saga and its parent. See `children.ts`. */
import { isQuorateError } from '../../../core/errors.ts';
import { CHILD_ENDED, CHILD_WAKE } from '../records.ts';
import { hasEnded, type TransactionRecord, type TransactionStore } from '../store/store.ts';
import { changeTransaction, isSuspended } from './requests.ts';

type Parent = NonNullable<TransactionRecord['parent']>;

/** How a child has ended. */
export interface ChildEnding {
  readonly state: 'committed' | 'aborted';
  /** The encoded result or error. */
  readonly output: string;
}

const PARENT_FIELD = '{"parent":';

/** Adds the parent to an encoded input. It is stored with the child's creation, and readers of the value ignore it. */
export function withParent(input: string, parent: Parent): string {
  return JSON.stringify({ parent, ...(JSON.parse(input) as object) });
}

export function parentOf(input: string): Parent | undefined {
  return input.startsWith(PARENT_FIELD) ? (JSON.parse(input) as { readonly parent: Parent }).parent : undefined;
}

/** Parses the record that {@link tellParent} writes. */
export function endingOf(record: string): ChildEnding {
  const space = record.indexOf(' ');
  return { state: record.slice(0, space) as ChildEnding['state'], output: record.slice(space + 1) };
}

/** Stores a child's ending with its parent, and wakes the parent. It is safe to repeat. */
export async function tellParent(store: TransactionStore, { id, step }: Parent, ending: ChildEnding): Promise<void> {
  const record = { name: CHILD_ENDED + step, value: `${ending.state} ${ending.output}` };
  // The parent's history is not read, since it grows with the number of children.
  const change = (changeOf: Parameters<typeof changeTransaction>[2]) => changeTransaction(store, id, changeOf, []);
  try {
    const before = await change((parent) => {
      if (hasEnded(parent.state)) return null;
      const steps = [record, { name: CHILD_WAKE + parent.token, value: '' }];
      return isSuspended(parent) ? { steps, dueInMs: 0 } : { steps };
    });
    if (before.owner !== null) await change((parent) => (isSuspended(parent) ? { dueInMs: 0 } : null));
  } catch (error) {
    if (!isQuorateError(error, 'unknown-transaction')) throw error; // an operator has settled the parent long ago
  }
}
