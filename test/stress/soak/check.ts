import {
  checkLinearizability,
  keyValueModel,
  type HistoryOperation,
  type KeyValueInput,
  type KeyValueOutput,
} from '../../../src/entries/testing.ts';
import type { Contents, LockHold, Input, Operation, SoakHistory } from './history.ts';

type RegisterOperation = HistoryOperation<KeyValueInput, KeyValueOutput>;

/** Lists all anomalies in a history. */
export function anomaliesOf(history: SoakHistory): string[] {
  return [...finalStateAnomalies(history), ...checkRegisters(history), ...checkLock(history.holds)];
}

/**
 * Lists the anomalies in the processes' final data. Some may be temporary, since a process may still be catching up.
 */
export function finalStateAnomalies({ operations, ends }: SoakHistory): string[] {
  const [[first, end] = [], ...others] = Object.entries(ends);
  if (end === undefined) return ['unchecked: the run ended before any process showed its data'];
  const differences = others.flatMap(([name, other]) => {
    const key = Object.keys({ ...end, ...other }).find((one) => end[one] !== other[one]);
    return key === undefined ? [] : [`differ: ${key} is ${end[key]} on ${first}, and ${other[key]} on ${name}`];
  });
  const byKey = new Map<string, Operation[]>(Object.keys(end).map((key) => [key, []]));
  for (const operation of operations) {
    if (!byKey.has(operation.input.key)) byKey.set(operation.input.key, []);
    byKey.get(operation.input.key)!.push(operation);
  }
  return [...differences, ...Array.from(byKey, ([key, calls]) => checkKey(key, calls, end)).flat()];
}

/**
 * Checks a set or counter key: a successful call took effect, a failed call did not, and any other call took effect at
 * most once.
 */
function checkKey(key: string, calls: readonly Operation[], end: Contents): string[] {
  if (calls.some(isOnRegister)) return [];
  const atLeast = (op: Input['op']): number =>
    calls.filter((one) => one.input.op === op && one.outcome === 'ok').length;
  const atMost = (op: Input['op']): number =>
    calls.filter((one) => one.input.op === op && one.outcome !== 'failed').length;
  if (calls[0]?.input.op === 'count') {
    const [value, low, high] = [Number(end[key] ?? 0), atLeast('count'), atMost('count')];
    return value >= low && value <= high ? [] : [`miscounted: ${key} is ${value}, and must be ${low} to ${high}`];
  }
  if (end[key] === undefined) return atLeast('add') > 0 && atMost('remove') === 0 ? [`lost: ${key} was added`] : [];
  if (atLeast('remove') > 0) return [`back: ${key} was removed`];
  return atMost('add') === 0 ? [`made up: ${key} was never added`] : [];
}

function isOnRegister(operation: Operation): operation is RegisterOperation {
  return !['add', 'remove', 'count'].includes(operation.input.op);
}

/** Checks linearizability. Each register's final value counts as one last read. */
function checkRegisters({ operations, ends }: SoakHistory): string[] {
  const history = operations.filter(isOnRegister);
  const [end = {}] = Object.values(ends);
  const at = 1 + history.reduce((last, { calledAt, returnedAt }) => Math.max(last, returnedAt ?? calledAt), 0);
  for (const key of new Set(history.map(({ input }) => input.key))) {
    const output = { found: end[key] !== undefined, value: end[key] };
    history.push({ process: 'end', input: { op: 'get', key }, calledAt: at, returnedAt: at, outcome: 'ok', output });
  }
  const result = checkLinearizability(history, keyValueModel(), { maxSteps: 5_000_000 + 100 * history.length });
  if (result.verdict === 'ok') return [];
  if (result.verdict === 'unknown') return [`undecided: the check gave up on ${result.undecided.join(', ')}`];
  return [`not linearizable: no order explains ${JSON.stringify(history[result.culprit])}`];
}

/** Checks that, in token order, each lock holder starts after the previous holder has finished. */
function checkLock(holds: readonly LockHold[]): string[] {
  // A paused process may learn of its grant only after the grant has expired.
  const validHolds = holds.filter(({ from, until }) => from < until).sort((a, b) => a.token - b.token);
  return validHolds.slice(1).flatMap((hold, at) => {
    const before = validHolds[at]!;
    const isInOrder = before.token < hold.token && before.until <= hold.from;
    return isInOrder ? [] : [`two holders: ${JSON.stringify(before)} and ${JSON.stringify(hold)}`];
  });
}
