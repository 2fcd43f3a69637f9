/** Converts the placeholders in the library's own SQL statements to the style that a database or an ORM expects. */
import { QuorateError } from '../../core/errors.ts';
import { causesOf, reasonOf } from '../../core/reason.ts';
import type { SqlDialect } from './database.ts';
import { classifySqlError, fullReasonOf, isForbidden } from './errors.ts';
import { rowsOf, withSnakeCaseColumns, type DriverQuery, type Row } from './query.ts';

/** A function that runs one statement, with placeholders already converted for the dialect. */
export type Statement = (query: DriverQuery, ...values: readonly unknown[]) => Promise<readonly Row[]>;

/** Also matches quoted text, because `$1` is not a parameter inside quotes or at the end of an identifier. */
const PARAMETER_OR_QUOTED = /'[^']*'|"[^"]*"|`[^`]*`|(?<![\w$\x80-\uffff])\$(\d+)/g;

/**
 * Prepares a statement whose parameters are written as `$1`, `$2` and so on, in any order and as often as needed.
 *
 * @returns a function that runs the statement. It rejects with code `missing-table` if a table or column does not
 *   exist, or with `no-permission`
 */
export function statement(dialect: SqlDialect, text: string): Statement {
  const order: number[] = [];
  const toPlaceholder = (parameter: string, number: string | undefined): string => {
    if (number === undefined) return parameter;
    order.push(Number(number) - 1);
    return '?';
  };
  const dialectText = dialect === 'postgres' ? text : text.replace(PARAMETER_OR_QUOTED, toPlaceholder);
  return async (query, ...values) => {
    try {
      const parameters = dialect === 'postgres' ? [...values] : order.map((at) => values[at]);
      return withSnakeCaseColumns(rowsOf(await query(dialectText, parameters)));
    } catch (error) {
      throw withRemedy(error);
    }
  };
}

const ANY_PARAMETER_OR_QUOTED = /* @__PURE__ */ (() => new RegExp(`${PARAMETER_OR_QUOTED.source}|\\?`, 'g'))();

/**
 * Turns a function that runs SQL tagged templates, as most ORM transactions have, into a query for `Outbox.add`,
 * `Inbox.enter` and `BranchFence.enter`. Use it only for this package's statements: it treats each `$1` and `?` outside
 * quotes as a parameter.
 *
 * @param run - gets the parts of a statement and the values between them, like a template tag
 * @throws InvalidOptionError
 */
export function templateQuery(run: (parts: TemplateStringsArray, ...values: never[]) => unknown): DriverQuery {
  return (text, values) => {
    const [parts, ordered] = [[] as string[], [] as unknown[]];
    let from = 0;
    for (const { 0: match, 1: number, index } of text.matchAll(ANY_PARAMETER_OR_QUOTED)) {
      if (number === undefined && match !== '?') continue;
      ordered.push(values[number === undefined ? parts.length : Number(number) - 1]);
      parts.push(text.slice(from, index));
      from = index + match.length;
    }
    parts.push(text.slice(from));
    return run(Object.assign(parts, { raw: [...parts] }), ...(ordered as never[]));
  };
}

/** Adds a remedy to errors caused by a missing permission, table or column. */
function withRemedy(error: unknown): unknown {
  const reason = fullReasonOf(error);
  const rootReason = reasonOf(causesOf(error).at(-1) ?? error); // without the statement, which an ORM quotes
  if (isForbidden(error)) {
    const remedy = 'grant the user of this database SELECT, INSERT, UPDATE and DELETE on the tables of quorate';
    return new QuorateError('no-permission', `a permission is missing: ${reason}; ${remedy}`, { cause: error });
  }
  if (classifySqlError(error) !== 'missing') return error;
  if (/\btraceparent\b/.test(rootReason)) {
    const remedy = 'call createTable() once, or add the column traceparent of type text';
    const message = `the option traces needs a column: ${reason}; ${remedy}`;
    return new QuorateError('missing-table', message, { cause: error });
  }
  const message = /column/i.test(rootReason)
    ? `a table has unexpected columns: ${reason}; quorate did not create it, so choose another table name in the options`
    : `a table is missing: ${reason}; create it once with createTable() or createTables(), or run the statements in schema`;
  return new QuorateError('missing-table', message, { cause: error });
}
