/**
 * Classifies SQL statements by their text, so that a simulated test can decide where to inject faults and how to name
 * those places (fault points).
 */
import { transactionControlOf } from '../../../../engines/sql/transaction-state.ts';

/**
 * The classification of a statement. It is a heuristic, which affects only fault injection and never the statement's
 * result.
 */
export interface StatementKind {
  /** Such as `INSERT orders` or `COMMIT`. */
  readonly name: string;
  readonly control: ReturnType<typeof transactionControlOf>;
  readonly isWrite: boolean;
  /**
   * Whether the statement accesses the user's data, rather than quorate's tables, the system catalog or session
   * settings.
   */
  readonly touchesUserData: boolean;
}

const COMMENT_OR_STRING = /--[^\n]*|\/\*[^]*?\*\/|'[^']*'|["`]/g;
/** Captures the verb and the table of a write. The lookbehind excludes clauses such as `FOR UPDATE` and `DO UPDATE`. */
const WRITE =
  /\b(?<!(?:FOR|KEY|DO)\s)(INSERT|UPDATE|DELETE|REPLACE|MERGE)\s+(?:OR\s+\w+\s+)?(?:(?:INTO|FROM|ONLY)\s+)*(?:\w+\.)?(\w+)/i;
const FROM_TABLE = /\bFROM\s+(?:\w+\.)?(\w+)/i;
/** Matches catalog queries, session settings, clock reads and `SELECT 1` health checks. */
const HOUSEKEEPING =
  /\b(pg_|sqlite_|pragma_|to_reg|set_config|current_s|information_schema|changes\(\))|^SELECT (\(.*\) AS (now|clock)\s*$|1$|EXTRACT\(EPOCH FROM clock_)/;

/** Removes a statement's comments, strings and quotation marks. */
export const stripCommentsAndStrings = (text: string): string => text.replace(COMMENT_OR_STRING, '');

export const takesSessionLock = (text: string): boolean =>
  /\bpg_(try_)?advisory_lock(_shared)?\s*\(/i.test(stripCommentsAndStrings(text));

/** A statement's text without its values, which is the same each time that the same code sends it. */
export const signatureOf = (text: string): string => stripCommentsAndStrings(text).replace(/[\d$?,()\s]+/g, ' ');

export function classify(text: string): StatementKind {
  const control = transactionControlOf(text);
  if (control !== undefined) return { name: control.toUpperCase(), control, isWrite: false, touchesUserData: false };
  const code = stripCommentsAndStrings(text);
  const first = /\w+/.exec(code)?.[0].toUpperCase() ?? '';
  const isData = /^(SELECT|WITH|INSERT|UPDATE|DELETE|REPLACE|MERGE|CALL|DO|TRUNCATE)$/.test(first);
  const write = isData ? WRITE.exec(code) : null;
  const name = write ? `${write[1]!.toUpperCase()} ${write[2]}` : `${first} ${FROM_TABLE.exec(code)?.[1] ?? ''}`.trim();
  const isWrite = write !== null;
  const touchesUserData = isData && !/\bquorate_/.test(code) && (isWrite || !HOUSEKEEPING.test(code));
  return { name, control, isWrite, touchesUserData };
}
