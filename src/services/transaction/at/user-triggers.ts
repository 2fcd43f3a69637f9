import type { Query } from '../../../io/sql/query.ts';
import { isOurs, type Dialect, type Trigger } from './dialect.ts';
import { parseName, type TableName } from './names.ts';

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

/** The tables that a trigger writes to, split by whether they are installed. */
async function writesOf(
  dialect: Dialect,
  query: Query,
  { text }: Trigger,
): Promise<{ recorded: TableName[]; unrecorded: TableName[] }> {
  const [recorded, unrecorded]: [TableName[], TableName[]] = [[], []];
  for (const target of new Set(
    Array.from(text.matchAll(new RegExp(WRITE_TARGET_PATTERN, 'gi')), ([, name]) => name!),
  )) {
    if (target.length > 128) continue;
    const name = parseName(dialect.name, target);
    const has = async (of: 'table' | 'undo'): Promise<boolean> => (await dialect.columns(query, name, of)).length > 0;
    if (await has('table')) ((await has('undo')) ? recorded : unrecorded).push(name);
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

/** Warnings about user triggers that might make an undo of the table inexact, each with its fix. */
export async function triggerWarnings(dialect: Dialect, query: Query, table: TableName): Promise<string[]> {
  const warnings: string[] = [];
  for (const trigger of await dialect.triggers(query, table)) {
    if (isOurs(trigger) || isUndoAware(trigger)) continue;
    const { recorded, unrecorded } = await writesOf(dialect, query, trigger);
    for (const { text } of unrecorded)
      warnings.push(`its trigger ${trigger.name} writes to ${text}, which is not restored; install ${text} first`);
    if (unrecorded.length === 0 && dialect.suspend(table, trigger) !== null) continue;
    const remedy = `make the trigger do nothing when ${dialect.isUndoing}`;
    if (mayRefuse(trigger)) warnings.push(`its trigger ${trigger.name} may refuse an undo; ${remedy}`);
    else if (recorded.length > 0)
      warnings.push(`its trigger ${trigger.name} may break a constraint of ${recorded[0]!.text} in an undo; ${remedy}`);
  }
  return warnings;
}
