/** Describes the result of a command that has run. The work that it started may be unfinished, or have failed again. */
import { round, toWords } from './words.js';

/** @typedef {{ text: string, isWarning?: boolean }} Description */

/** @type {Record<string, (command: string, result: any, args: Record<string, unknown>) => Description | null>} */
const describers = { jobs: describeJobResult, streams: describeRecordResult, transactions: describeSagaResult };

/**
 * @param {string} kind - the kind of the command's part
 * @param {string} command
 * @param {unknown} result
 * @param {Record<string, unknown>} args
 * @returns {Description}
 */
export function describeResult(kind, command, result, args) {
  const known = Object.hasOwn(describers, kind) && describers[kind]?.(command, result ?? {}, args);
  if (known) return known;
  if (result === null || result === undefined) return { text: 'Done.' };
  const show = (/** @type {unknown} */ value) => (typeof value === 'string' ? value : JSON.stringify(value));
  const isRecord = typeof result === 'object' && !Array.isArray(result);
  const fields = isRecord
    ? Object.entries(result).map(([name, value]) => `${toWords(name)} ${show(value)}`)
    : [show(result)];
  return { text: fields.length === 0 ? 'Done.' : `Done: ${fields.join(', ')}.` };
}

/**
 * @param {string} command
 * @param {Record<string, number>} result
 */
function describeJobResult(command, { skipped, ...result }) {
  const verbs = { retried: 'Retried', cancelled: 'Cancelled', removed: 'Removed', advanced: 'Moved up' };
  const [field, verb] = Object.entries(verbs).find(([name]) => name in result) ?? [];
  if (field === undefined) return null;
  const count = result[field] ?? 0;
  const jobs = (/** @type {number} */ number) => `${round(number)} ${number === 1 ? 'job' : 'jobs'}`;
  const text =
    command === 'run-now-all' ? `Done. Retries that are due now: ${round(count)}.` : `${verb} ${jobs(count)}.`;
  const reason = skipped ? ` Left out ${jobs(skipped)} that someone cancelled: retry or remove each on its own.` : '';
  return { text: text + reason, isWarning: count === 0 || reason !== '' };
}

/**
 * Consumers carry out these commands, and the server waits only a few seconds for them.
 *
 * @param {string} command
 * @param {{ isDone?: boolean, isDead?: boolean, error?: string, replayed?: number, dead?: number }} result
 * @param {Record<string, unknown>} args
 */
function describeRecordResult(command, { isDone, isDead, error, replayed = 0, dead = 0 }, args) {
  if (isDone === undefined) return null;
  const warn = (/** @type {string} */ text) => ({ text, isWarning: true });
  if (!isDone) return warn('Requested. No consumer has finished it yet.');
  if (isDead) return warn(`The record has failed its last attempt, and is now a dead letter: ${error}`);
  if (error !== undefined) return warn(`The record has failed again: ${error}`);
  if (command !== 'replay-dead') return { text: 'The group is no longer stuck on this record.' };
  if (args['id'] !== undefined) return { text: 'The record was handled, and is no longer a dead letter.' };
  return { text: `Replayed ${round(replayed)}. Dead letters that remain: ${round(dead)}.`, isWarning: dead > 0 };
}

/** A coordinator acts on these commands later. @param {string} command */
function describeSagaResult(command) {
  if (command === 'retry') return { text: 'Requested the next attempt. The saga shows how it ends.' };
  return command === 'abort' ? { text: 'Requested the abort. The saga shows how its compensations end.' } : null;
}
