import { isQuorateError, QuorateError } from '../../core/errors.ts';
import type { StreamInfo } from './engine.ts';

/** Whether an error means that records were lost. Reassigning the partition to another process would not help. */
export function isLossOfRecords(error: unknown): boolean {
  return isQuorateError(error, 'trimmed') || isQuorateError(error, 'foreign-position');
}

/**
 * Creates the error that an engine throws when it has no stream with this id.
 *
 * @group Inner
 */
export function streamDeleted({ name }: StreamInfo): QuorateError {
  const message = `the stream ${name} was deleted, or its server lost it; the next call creates a new one`;
  return new QuorateError('stream-deleted', message);
}

/**
 * Creates the error that an engine throws for a read below `start`.
 *
 * @group Inner
 */
export function trimmed({ name }: StreamInfo, partition: number, from: number, start: number): QuorateError {
  const problem = `partition ${partition} of the stream ${name} begins at offset ${start}`;
  const remedy = "continue from 'start', and raise maxBytes or maxAgeMs";
  return new QuorateError(
    'trimmed',
    `${problem}, so the records from offset ${from} were removed before they were read; ${remedy}`,
  );
}

/**
 * Creates the error for an append whose key does not have the expected version.
 *
 * @group Inner
 */
export function versionConflict({ name }: StreamInfo, key: string, expected: number, version: number): QuorateError {
  const problem = `the key ${JSON.stringify(key)} of the stream ${name} has version ${version}`;
  const message = `${problem}, and ${expected} was expected; read it again before you append`;
  return Object.assign(new QuorateError('conflict', message), { actualVersion: version });
}

/** The fields of an append error that the embedded engine sends to its clients. */
export type Refusal = Pick<QuorateError, 'code' | 'message' | 'actualVersion'>;

/** Rebuilds an append error from the embedded engine's result. */
export function refusalOf({ code, message, actualVersion }: Refusal): QuorateError {
  return Object.assign(new QuorateError(code, message), actualVersion !== undefined && { actualVersion });
}

/**
 * Creates the error for a key that was erased.
 *
 * @group Inner
 */
export function keyErased({ name }: StreamInfo, key: string): QuorateError {
  return new QuorateError('erased', `the key ${JSON.stringify(key)} of the stream ${name} was erased; use another key`);
}

/**
 * Creates the error for a limit that was reached.
 *
 * @param limit - describes the limit and the remedy
 * @group Inner
 */
export function streamFull({ name }: { readonly name: string }, limit: string): QuorateError {
  return new QuorateError('stream-full', `there is no room for the stream ${name}: ${limit}`);
}

/**
 * Creates the error that an engine throws when asked to remove a group that has members.
 *
 * @group Inner
 */
export function groupInUse({ name }: StreamInfo, group: string): QuorateError {
  return new QuorateError('conflict', `the group ${group} of the stream ${name} has consumers; close them first`);
}
