import {
  casRegisterModel,
  checkLinearizability,
  keyValueModel,
  lockModel,
  queueModel,
  type History,
  type SequentialModel,
} from 'quorate/testing';
import type { Case, Suite } from '../harness.ts';
import { simulateHistory } from '../histories.ts';
import { casRegister, keyValue, lock, queue, type HistoryWorkload } from '../subjects.ts';

const HISTORIES = 100;
const OPERATIONS = 100;
/** The probability that a call's outcome is unknown. */
const UNKNOWN = 0.02;

/** Histories of one object, linearizable by construction. */
function histories<Input, Output>(kind: HistoryWorkload<Input, Output>, callers: number): History<Input, Output>[] {
  return Array.from({ length: HISTORIES }, (_, seed) =>
    simulateHistory({ ...kind, seed, callers, operations: OPERATIONS, unknown: UNKNOWN }),
  );
}

/**
 * Replaces a late operation's output with that of an early operation of the same kind, which often causes a violation.
 */
function withWrongAnswer<Input, Output>(history: History<Input, Output>, seed: number): History<Input, Output> {
  const observations = history.flatMap((operation) =>
    operation.outcome === 'ok' && operation.output !== undefined ? [operation] : [],
  );
  const target = observations[Math.max(0, observations.length - 1 - (seed % 20))];
  if (target === undefined) return history;
  const kindOf = ({ input }: typeof target): unknown => (input as { op: string }).op;
  const sameKind = observations.filter((operation) => kindOf(operation) === kindOf(target));
  const { output } = sameKind[(seed % 20) % sameKind.length]!;
  return history.map((operation) => (operation === target ? { ...target, output } : operation));
}

/** A case that times checking all the histories. Its name includes the verdict counts. */
function timingCase<State, Input, Output>(
  name: string,
  checked: readonly History<Input, Output>[],
  model: SequentialModel<State, Input, Output>,
): Case {
  const counts = { ok: 0, violation: 0, unknown: 0 };
  for (const history of checked) counts[checkLinearizability(history, model).verdict]++;
  const answers = `${counts.ok} ok, ${counts.violation} violations, ${counts.unknown} unknown`;
  const measure = (): number => {
    const start = performance.now();
    for (const history of checked) checkLinearizability(history, model);
    return performance.now() - start;
  };
  return { name: `${name} (${answers})`, unit: 'ms', measure };
}

/** Cases for 100 valid and 100 corrupted histories, with five and with ten callers. */
function casesOf<State, Input, Output>(
  name: string,
  kind: HistoryWorkload<Input, Output>,
  model: SequentialModel<State, Input, Output>,
): Case[] {
  return [5, 10].flatMap((callers) => {
    const valid = histories(kind, callers);
    return [
      timingCase(`${name}, ${callers} callers`, valid, model),
      timingCase(`${name}, ${callers} callers, a wrong answer`, valid.map(withWrongAnswer), model),
    ];
  });
}

/** Each case checks 100 histories of 100 operations. */
const suite: Suite = () => [
  ...casesOf('compare-and-set register', casRegister, casRegisterModel()),
  ...casesOf('map with append, 1 key', keyValue(1), keyValueModel()),
  ...casesOf('map with append, 10 keys', keyValue(10), keyValueModel()),
  ...casesOf('lock', lock, lockModel()),
  ...casesOf('queue', queue, queueModel()),
];

export default suite;
