import type { Query } from '../../../io/sql/query.js';
import { isOurs, type Dialect, type Trigger } from './dialect.js';
import { parseName, type TableName } from './names.js';

// These read the text of a trigger, and miss what it does through other functions. No undo relies on them: each checks its result.

const NAME = '(?:"[^"]+"|`[^`]+`|[a-z_]\\w*)';
const WRITE = `\\b(?:INTO|(?<!(?:BEFORE|AFTER|KEY|DO|FOR)\\s+)UPDATE(?:\\s+OR\\s+\\w+)?|DELETE\\s+FROM)\\s+(?:ONLY\\s+)?(${NAME}(?:\\.${NAME})?)`;

/** Whether a trigger may refuse a change, and does not look whether it is an undo. */
export function mayRefuse({ text, isBefore }: Trigger): boolean {
  if (/quorate[._]undoing/.test(text)) return false;
  return (
    /\b(RAISE(?!\s+(NOTICE|WARNING|INFO|LOG|DEBUG))|SIGNAL|ASSERT)\b/i.test(text) ||
    (isBefore && /\bRETURN\s+(NULL|OLD)\b/i.test(text))
  );
}

/** The tables that a trigger writes to, and that are not installed. */
export async function unrecordedWrites(dialect: Dialect, query: Query, { text }: Trigger): Promise<TableName[]> {
  const found: TableName[] = [];
  for (const written of new Set(Array.from(text.matchAll(new RegExp(WRITE, 'gi')), ([, name]) => name!))) {
    if (written.length > 128) continue;
    const name = parseName(dialect.name, written);
    const has = async (of: 'table' | 'undo'): Promise<boolean> => (await dialect.columns(query, name, of)).length > 0;
    if ((await has('table')) && !(await has('undo'))) found.push(name);
  }
  return found;
}

/** Why the user's triggers on a table might keep an undo from being exact, each with its remedy. */
export async function doubtsOfTriggers(dialect: Dialect, query: Query, table: TableName): Promise<string[]> {
  const doubts: string[] = [];
  for (const trigger of await dialect.triggers(query, table)) {
    if (isOurs(trigger)) continue;
    const writes = await unrecordedWrites(dialect, query, trigger);
    for (const { text } of writes) {
      if (/quorate[._]undoing/.test(trigger.text)) continue;
      doubts.push(`its trigger ${trigger.name} writes to ${text}, which is not restored; install ${text} first`);
    }
    if (mayRefuse(trigger) && (writes.length > 0 || dialect.suspend(table, trigger) === null))
      doubts.push(`its trigger ${trigger.name} may refuse an undo; let it do nothing when ${dialect.isUndoing}`);
  }
  return doubts;
}
