import { seededRandom } from 'quorate/core';
import type { HistoryOperation } from 'quorate/testing';

/** A sequential reference implementation of the object under test. */
export interface Subject<Input, Output> {
  /** Applies an operation and returns its result. */
  apply(input: Input): Output;
}

/** How concurrent callers use an object. */
export interface Usage<Input, Output> {
  readonly seed: number;
  readonly callers: number;
  readonly operations: number;
  /** The probability that a call's outcome is unknown. Half of such calls never take effect. */
  readonly unknown?: number;
  subject(): Subject<Input, Output>;
  /** Generates a caller's next operation. */
  input(random: () => number, caller: number, number: number): Input;
}

interface Draft<Input> {
  readonly process: number;
  readonly input: Input;
  readonly calledAt: number;
  readonly effectAt: number;
  readonly returnedAt: number;
  readonly fate: 'ok' | 'unknown' | 'unknown and lost';
}

/**
 * Generates a history that is linearizable by construction. Calls start at random times, and each gets a linearization
 * point between call and return (possibly later, if its outcome is unknown). Operations are applied in the order of
 * these points. The seed determines the history.
 */
export function simulateHistory<Input, Output>(usage: Usage<Input, Output>): HistoryOperation<Input, Output>[] {
  const drafts = draftCalls(usage).sort((a, b) => a.calledAt - b.calledAt);
  const subject = usage.subject();
  const outputs = new Map<Draft<Input>, Output>();
  for (const draft of [...drafts].sort((a, b) => a.effectAt - b.effectAt)) {
    if (draft.fate !== 'unknown and lost') outputs.set(draft, subject.apply(draft.input));
  }
  return drafts.map((draft): HistoryOperation<Input, Output> => {
    const { process, input, calledAt, returnedAt } = draft;
    if (draft.fate !== 'ok') return { process, input, calledAt, outcome: 'unknown', returnedAt: null };
    return { process, input, calledAt, outcome: 'ok', output: outputs.get(draft)!, returnedAt };
  });
}

function draftCalls<Input, Output>(usage: Usage<Input, Output>): Draft<Input>[] {
  const { callers, operations, unknown = 0 } = usage;
  const random = seededRandom(usage.seed);
  const freeAt = Array.from({ length: callers }, () => random() * 10);
  return Array.from({ length: operations }, (_, number) => {
    const process = freeAt.indexOf(Math.min(...freeAt));
    const calledAt = freeAt[process]! + random() * 4;
    const returnedAt = calledAt + 1 + random() * 20;
    const isUnknown = random() < unknown;
    const effectAt = calledAt + random() * (returnedAt - calledAt) * (isUnknown ? 5 : 1);
    freeAt[process] = returnedAt;
    const fate = !isUnknown ? 'ok' : random() < 0.5 ? 'unknown' : 'unknown and lost';
    return { process, input: usage.input(random, process, number), calledAt, effectAt, returnedAt, fate };
  });
}
