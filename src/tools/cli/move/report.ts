/** The report that `quorate kv copy` and `quorate jobs move` print, and the errors that they share. */
import { QuorateError } from '../../../core/errors.ts';
import { createPrinter, usageError, type Streams } from '../shell.ts';
import { escapeControls } from '../terminal.ts';

/** How many names are kept for each reason. */
const MAX_NAMES = 20;

/** The keys or jobs that need an operator's attention, by reason. */
export class ItemsByReason {
  readonly #byReason = new Map<string, { count: number; readonly names: string[] }>();

  add(reason: string, name: string): void {
    const group = this.#byReason.getOrInsert(reason, { count: 0, names: [] });
    if (++group.count <= MAX_NAMES) group.names.push(name);
  }

  list(): { readonly reason: string; readonly count: number; readonly names: readonly string[] }[] {
    return Array.from(this.#byReason, ([reason, group]) => ({ reason, ...group }));
  }
}

/** The result of a copy or a move. */
export interface MoveReport {
  readonly counts: Readonly<Record<string, number | string>>;
  /** The counts as a sentence. */
  readonly summary: string;
  /** The items that could not be transferred. */
  readonly left: ItemsByReason;
  /** Warnings that do not make the move fail. */
  readonly warnings: ItemsByReason;
}

/** Prints a report. Returns the exit code: 1 if any item could not be transferred. */
export function printMoveReport(
  { counts, summary, left: leftBehind, warnings: notes }: MoveReport,
  json: boolean,
  streams: Streams,
): number {
  const ok = leftBehind.list().length === 0;
  const text = `${summary}\n${formatItems('NOTE', notes)}${formatItems('LEFT', leftBehind)}`;
  createPrinter(json, streams)([{ ok, ...counts, left: leftBehind.list(), notes: notes.list() }], text);
  return ok ? 0 : 1;
}

function formatItems(label: string, items: ItemsByReason): string {
  const lines = items.list().map(({ reason, count, names }) => {
    const more = count > names.length ? ` and ${count - names.length} more` : '';
    return `${label} ${escapeControls(names.join(', '))}${more}: ${reason}\n`;
  });
  return lines.join('');
}

export function sameEngineError(): Error {
  return usageError(
    '--to names the engine that has the data; set QUORATE_URL to the old engine, and --to to the new one',
  );
}

export function tokenRollbackError(why: string): QuorateError {
  const remedy = 'move to a database or to Redis, or add --unsafe if nothing has stored a token';
  return new QuorateError('not-supported', `fencing tokens would go back, because ${why}; ${remedy}`);
}
