import { QuorateError } from '../../../core/errors.ts';
import { checksumOf } from '../checksum.ts';
import { parseStoredName } from '../records.ts';
import type { NewTransaction, TransactionHistory, TransactionRecord } from '../store/store.ts';
import { withoutDates } from '../stored-value.ts';

/** The fields of a new transaction that come from the caller. */
export type StartRequest = Pick<NewTransaction, 'id' | 'name' | 'input'>;

/** The history of a newly stored transaction. */
export function initialHistory(
  transaction: StartRequest & Pick<TransactionRecord, 'owner' | 'dueInMs'>,
): TransactionHistory {
  const rest = { state: 'open', token: 1, output: null, attempts: 0, problem: null, ageMs: 0, steps: [] } as const;
  return Object.assign({}, transaction, rest);
}

/** Throws `id-reused` if an existing transaction with this id has a different saga name or input. */
export function requireSameRequest(existing: TransactionRecord | null, { id, name, input }: StartRequest): void {
  if (existing === null) return;
  const isStored = (text: string): boolean => existing.input === text || existing.inputChecksum === checksumOf(text);
  const hasSameInput = isStored(input) || isStored(withoutDates(input));
  if (parseStoredName(existing.name).name === parseStoredName(name).name && hasSameInput) return;
  throw new QuorateError('id-reused', `there is a transaction ${id} with another name or input; choose a new id`);
}
