import type { Query } from '../../../io/sql/query.js';
import { isOurs, type Dialect, type Trigger } from './dialect.js';
import { parseName, type TableName } from './names.js';

// These read the text of a trigger, and miss what it does through other functions. No undo relies on them: each checks its result.

const NAME = '(?:"[^"]+"|`[^`]+`|[a-z_]\\w*)';
const WRITE = `\\b(?:INTO|(?<!(?:BEFORE|AFTER|KEY|DO|FOR)\\s+)UPDATE(?:\\s+OR\\s+\\w+)?|DELETE\\s+FROM)\\s+(?:ONLY\\s+)?(${NAME}(?:\\.${NAME})?)`;

/** Whether a trigger looks whether a change is an undo. Its author has then decided what it does. */
const knowsUndo = ({ text }: Trigger): boolean => /quorate[._]undoing/.test(text);

/** Whether a trigger may refuse a change. */
function mayRefuse({ text, isBefore }: Trigger): boolean {
  return (
    /\b(RAISE(?!\s+(NOTICE|WARNING|INFO|LOG|DEBUG))|SIGNAL|ASSERT)\b/i.test(text) ||
    (isBefore && /\bRETURN\s+(NULL|OLD)\b/i.test(text))
  );
}

/** The tables that a trigger writes to: those that are installed, and the others. */
async function writesOf(
  dialect: Dialect,
  query: Query,
  { text }: Trigger,
): Promise<{ recorded: TableName[]; unrecorded: TableName[] }> {
  const [recorded, unrecorded]: [TableName[], TableName[]] = [[], []];
  for (const written of new Set(Array.from(text.matchAll(new RegExp(WRITE, 'gi')), ([, name]) => name!))) {
    if (written.length > 128) continue;
    const name = parseName(dialect.name, written);
    const has = async (of: 'table' | 'undo'): Promise<boolean> => (await dialect.columns(query, name, of)).length > 0;
    if (await has('table')) ((await has('undo')) ? recorded : unrecorded).push(name);
  }
  return { recorded, unrecorded };
}

/**
 * Whether a trigger can only hinder an undo: it refuses changes, or its writes are restored anyway and may break a constraint on the way.
 * One that writes to a table which is not installed is needed: only the trigger can take that back.
 */
export async function onlyHinders(dialect: Dialect, query: Query, trigger: Trigger): Promise<boolean> {
  if (isOurs(trigger) || !trigger.isEnabled || knowsUndo(trigger)) return false;
  const { recorded, unrecorded } = await writesOf(dialect, query, trigger);
  return unrecorded.length === 0 && (recorded.length > 0 || mayRefuse(trigger));
}

/** Why the user's triggers on a table might keep an undo from being exact, each with its remedy. */
export async function doubtsOfTriggers(dialect: Dialect, query: Query, table: TableName): Promise<string[]> {
  const doubts: string[] = [];
  for (const trigger of await dialect.triggers(query, table)) {
    if (isOurs(trigger) || knowsUndo(trigger)) continue;
    const { recorded, unrecorded } = await writesOf(dialect, query, trigger);
    for (const { text } of unrecorded)
      doubts.push(`its trigger ${trigger.name} writes to ${text}, which is not restored; install ${text} first`);
    if (unrecorded.length === 0 && dialect.suspend(table, trigger) !== null) continue;
    const remedy = `make the trigger do nothing when ${dialect.isUndoing}`;
    if (mayRefuse(trigger)) doubts.push(`its trigger ${trigger.name} may refuse an undo; ${remedy}`);
    else if (recorded.length > 0)
      doubts.push(`its trigger ${trigger.name} may break a constraint of ${recorded[0]!.text} in an undo; ${remedy}`);
  }
  return doubts;
}
