/** MERGE STUB: delete this file with its last importer. */
export { messagePack } from './codecs.ts';

/** MERGE STUB */
export const checkSurrogates = (value: unknown): unknown => value;
