import type {
  TransactionCount,
  TransactionHistory,
  TransactionRecord,
  TransactionState,
} from '../../../services/transaction/store/store.ts';
import { escapeControls } from '../terminal.ts';
import { table } from '../text.ts';
import type { ChangeCommand } from './arguments.ts';

/** Formats open transactions and their counts by name. */
export function listText(
  records: readonly TransactionRecord[],
  counts: readonly TransactionCount[],
  stuck: boolean,
): string {
  const total = counts.reduce((sum, count) => sum + (stuck ? count.stuck : count.open), 0);
  const stateLabel = stuck ? 'stuck' : 'open';
  if (total === 0) return `no transaction is ${stateLabel}\n`;
  const rows = records.map(({ name, id, state, ageMs, attempts, problem }) => [
    name,
    id,
    state,
    durationText(ageMs),
    String(attempts),
    oneLine(problem ?? ''),
  ]);
  const totals = counts.map(({ name, open, stuck, oldestMs, overdueMs }) => [
    name,
    String(open),
    String(stuck),
    durationText(oldestMs),
    durationText(overdueMs),
  ]);
  const waits = records.flatMap(({ id, waits = [] }) => waits.map((wait) => [id, waitText(wait)]));
  const waiting = counts.reduce((sum, count) => sum + (count.waiting ?? 0), 0);
  const more =
    total > records.length
      ? `showing ${records.length} of ${total} ${stateLabel} transactions; raise --limit to see more\n`
      : '';
  return [
    table([['name', 'id', 'state', 'age', 'attempts', 'problem'], ...rows]),
    more,
    waits.length > 0 ? `\n${table([['id', 'waits for'], ...waits])}` : '',
    '\n',
    table([['name', 'open', 'stuck', 'oldest', 'overdue'], ...totals]),
    waiting > 0 ? `sleeping or waiting for an event: ${waiting}\n` : '',
  ].join('');
}

/** Formats a transaction and the results of its steps. */
export function historyText(history: TransactionHistory): string {
  const { id, name, state, ageMs, attempts, problem, owner, dueInMs, input, output, steps, waits = [] } = history;
  const children = (history.children ?? []).filter(({ hasEnded }) => !hasEnded);
  const isAsleep = waits.length + children.length > 0 && owner === null && attempts === 0 && (dueInMs ?? 0) > 0;
  const fields = [
    ['id', id],
    ['name', name],
    ['state', state],
    ['age', durationText(ageMs)],
    ['attempts', String(attempts)],
    ...(problem === null ? [] : [['problem', oneLine(problem)]]),
    ...(history.parent === undefined ? [] : [['parent', history.parent.id]]),
    ...waits.map((wait) => ['waits for', waitText(wait)]),
    ...(dueInMs === null ? [] : children.map((child) => ['waits for', `child ${child.id}`])),
    ...(dueInMs === null || isAsleep ? [] : [['next', nextText(owner, dueInMs)]]),
    ['input', oneLine(input)],
    ...(output === null ? [] : [['output', oneLine(output)]]),
  ];
  const rows = steps.map(({ name: step, value }) => [step, oneLine(value)]);
  const results = rows.length === 0 ? 'no step has a result\n' : table([['step', 'result'], ...rows]);
  return `${table(fields)}\n${results}`;
}

function waitText({ type, name, endsInMs }: NonNullable<TransactionRecord['waits']>[number]): string {
  return `${type} ${name}, ${endsInMs === null ? 'no time limit' : `${durationText(endsInMs)} left`}`;
}

function nextText(owner: string | null, dueInMs: number): string {
  if (dueInMs <= 0) return `has waited ${durationText(-dueInMs)} for a coordinator`;
  return owner === null ? `next attempt in ${durationText(dueInMs)}` : `coordinator ${owner} is running it`;
}

/** Describes the consequences of a change that is about to be made. */
export function consequencesText(type: ChangeCommand['type'], { id, name, state, ageMs }: TransactionRecord): string {
  const meaning = {
    retry: 'it is retried now, and its count of attempts is reset to 0',
    abort: 'its steps are undone',
    settle: 'it is marked as finished, with no further attempts; you must do its remaining steps by hand',
  }[type];
  return `${type} ${escapeControls(`${name} ${id}`)}, ${state}, ${durationText(ageMs)} old: ${meaning}\n`;
}

/** Describes the outcome of a change. */
export function outcomeText(type: ChangeCommand['type'], state: TransactionState, changed: boolean): string {
  if (type === 'retry') {
    return changed
      ? 'done: the next free coordinator will run it\n'
      : 'nothing changed: a coordinator is already running it\n';
  }
  if (!changed) return `nothing changed: it was already ${state}\n`;
  return state === 'aborting' ? 'done: it is aborting, and coordinators undo its steps\n' : `done: it is ${state}\n`;
}

const UNITS = [
  ['days', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

/** Formats a duration in the largest unit that gives a value of at least 2, such as `90 min` or `3 h`. */
function durationText(ms: number): string {
  const [unit, size] = UNITS.find(([, size]) => ms >= 2 * size) ?? UNITS[3];
  return `${Math.floor(ms / size)} ${unit}`;
}

/** Collapses the whitespace and control characters of a message or a value. Ids are escaped instead, to stay exact. */
export function oneLine(text: string): string {
  return text.replace(/[\s\p{C}]+/gu, ' ');
}
