import type { Query } from '../../../engines/sql/query.ts';
import { isOurs, type Dialect, type Trigger } from './dialect.ts';
import { MAX_TEXT_LENGTH, parseName, type TableName } from './names.ts';

// Predicts whether a user's own triggers will interfere when a transaction branch is undone. A table is installed if
// its changes are recorded for undo. The checks scan a trigger's body, so they miss anything done in functions that it
// calls. An undo does not depend on them, because it verifies its result.

const IDENTIFIER_PATTERN = '(?:"[^"]+"|`[^`]+`|[a-z_]\\w*)';
const WRITE_TARGET_PATTERN = `\\b(?:INTO|(?<!(?:BEFORE|AFTER|KEY|DO|FOR)\\s+)UPDATE(?:\\s+OR\\s+\\w+)?|DELETE\\s+FROM)\\s+(?:ONLY\\s+)?(${IDENTIFIER_PATTERN}(?:\\.${IDENTIFIER_PATTERN})?)`;

/** Whether a trigger checks for an undo itself, in which case its author has chosen its behaviour. */
const isUndoAware = ({ text }: Trigger): boolean => /quorate[._]undoing/.test(text);

/** Whether a trigger may refuse a change. */
function mayRefuse({ text, isBefore }: Trigger): boolean {
  return (
    /\b(RAISE(?!\s+(NOTICE|WARNING|INFO|LOG|DEBUG))|SIGNAL|ASSERT)\b/i.test(text) ||
    (isBefore && /\bRETURN\s+(NULL|OLD)\b/i.test(text))
  );
}

/** The names in a trigger's body that may be tables to which it writes. */
function targetsOf(dialect: Dialect, { text }: Trigger): TableName[] {
  const targets = new Set(Array.from(text.matchAll(new RegExp(WRITE_TARGET_PATTERN, 'gi')), ([, name]) => name!));
  return [...targets].filter(({ length }) => length <= MAX_TEXT_LENGTH).map((name) => parseName(dialect.name, name));
}

/** Compares names of which only one may have a schema. */
const maybeSameTable = (a: TableName, b: TableName): boolean =>
  a.table.toLowerCase() === b.table.toLowerCase() && (a.schema ?? b.schema) === (b.schema ?? a.schema);

/** The tables that a trigger writes to, split by whether they are installed, or are among `installing`. */
async function writesOf(
  dialect: Dialect,
  query: Query,
  trigger: Trigger,
  installing: readonly TableName[] = [],
): Promise<{ recorded: TableName[]; unrecorded: TableName[] }> {
  const [recorded, unrecorded]: [TableName[], TableName[]] = [[], []];
  for (const name of targetsOf(dialect, trigger)) {
    const has = async (of: 'table' | 'undo'): Promise<boolean> => (await dialect.columns(query, name, of)).length > 0;
    if (!(await has('table'))) continue;
    const isRecorded = installing.some((table) => maybeSameTable(table, name)) || (await has('undo'));
    (isRecorded ? recorded : unrecorded).push(name);
  }
  return { recorded, unrecorded };
}

/**
 * Whether a user's trigger may make an undo fail, and can safely be disabled during the undo. That is so if it rejects
 * changes, or writes only to installed tables, whose rows the undo restores anyway. A trigger that writes to any other
 * table must stay enabled, because nothing else can revert those writes.
 */
export async function onlyObstructsUndo(dialect: Dialect, query: Query, trigger: Trigger): Promise<boolean> {
  if (isOurs(trigger) || !trigger.isEnabled || isUndoAware(trigger)) return false;
  const { recorded, unrecorded } = await writesOf(dialect, query, trigger);
  return unrecorded.length === 0 && (recorded.length > 0 || mayRefuse(trigger));
}

/** The reasons why the user's triggers might make an undo inexact, each with its fix. `tables` are installed together. */
export async function triggerHazards(dialect: Dialect, query: Query, tables: readonly TableName[]): Promise<string[]> {
  const hazards: string[] = [];
  const remedy = `make the trigger check for an undo with ${dialect.isUndoing}`;
  for (const table of tables) {
    for (const trigger of await dialect.triggers(query, table)) {
      if (isOurs(trigger) || isUndoAware(trigger)) continue;
      const { recorded, unrecorded } = await writesOf(dialect, query, trigger, tables);
      const subject = `the trigger ${trigger.name} of ${table.text}`;
      for (const { text } of unrecorded)
        hazards.push(`${subject} writes to ${text}, which is not restored; install ${text} first, or ${remedy}`);
      if (unrecorded.length > 0 || dialect.suspend(table, trigger) !== null) continue;
      if (mayRefuse(trigger)) hazards.push(`${subject} may refuse an undo; ${remedy}`);
      else if (recorded.length > 0)
        hazards.push(`${subject} may break a constraint of ${recorded[0]!.text} in an undo; ${remedy}`);
    }
  }
  return hazards;
}

/** Whether an installed table has a trigger that checks for an undo, and writes to this table. */
export async function isWrittenByUndoAwareTrigger(dialect: Dialect, query: Query, name: TableName): Promise<boolean> {
  for (const installed of await dialect.installedTables(query)) {
    for (const trigger of await dialect.triggers(query, installed)) {
      if (isOurs(trigger) || !isUndoAware(trigger)) continue;
      if (targetsOf(dialect, trigger).some((target) => maybeSameTable(target, name))) return true;
    }
  }
  return false;
}
