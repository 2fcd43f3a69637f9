/**
 * Turns a saga's stored records into a timeline for operators. The records have the order of the steps, but times only
 * for events and deadlines.
 */
import { hasEnded, type TransactionHistory } from '../store/store.ts';
import { listEvents, parseEventQueues, type QueuedEvent } from './events.ts';
import { History, type EventRef } from './history.ts';
import type { StoredResult } from './results.ts';

/** Something that a saga has done or still has to do. */
export interface TimelineEntry {
  readonly type: 'step' | 'sleep' | 'wait' | 'event' | 'compensation' | 'confirmation';
  readonly name: string;
  /** The id of the child saga that a step has started. */
  readonly child?: string;
  /**
   * `abandoned`: the saga went on without the outcome. `done or settled`: the transaction has ended, and the store does
   * not record whether an operator did the last work by hand.
   */
  readonly status: 'done' | 'done or settled' | 'failed' | 'retrying' | 'pending' | 'abandoned' | 'read' | 'unread';
  /** The result of a step, or the value of an event. */
  readonly value?: unknown;
  readonly error?: string | undefined;
  /** The failed attempts of a step that has no outcome. */
  readonly attempts?: number;
  /** When an event arrived or a wait ends, in milliseconds since the transaction was created. */
  readonly ageMs?: number | undefined;
}

/**
 * Lists the current run's steps and waits with the events that they read, then the unread events, and then the
 * compensations and confirmations.
 */
export function timelineOf(transaction: TransactionHistory): TimelineEntry[] {
  // `History` expects the token of the current owner. A released transaction has no owner, so pass the token that its
  // next owner would get.
  const history = new History({ ...transaction, token: transaction.token + Number(transaction.owner === null) });
  const orderOf = (label: string): number => history.outcomeOf(label)?.order ?? history.lastOrder + 1;
  const labels = [...history.labels].sort((left, right) => orderOf(left) - orderOf(right));
  const unread = new Map(
    listEvents(parseEventQueues(transaction.steps)).map((event) => [`${event.slot} ${event.name}`, event]),
  );
  const take = ([name, slot]: EventRef): TimelineEntry[] => {
    const event = unread.get(`${slot} ${name}`);
    unread.delete(`${slot} ${name}`);
    return event === undefined ? [] : [eventEntry(event, 'read')];
  };
  const isRunning = transaction.state === 'open' || transaction.state === 'committing';
  const children = new Map(history.children.map(({ step, id }) => [step, { child: id }]));
  const steps = labels.flatMap((label) => [
    { ...stepEntry(history, label, isRunning), ...children.get(label) },
    ...eventsReadBy(history, label).flatMap(take),
  ]);
  const unreadEvents = Array.from(unread.values(), (event) => eventEntry(event, 'unread'));
  return [...steps, ...unreadEvents, ...finalEntries(transaction, history, labels)];
}

function stepEntry(history: History, label: string, isRunning: boolean): TimelineEntry {
  const [wait, outcome] = [history.beginRecordOf(label)?.wait, history.outcomeOf(label)];
  const type = wait === undefined ? 'step' : wait.type === 'sleep' ? 'sleep' : 'wait';
  const name = wait?.events?.join(' or ') || (wait?.name ?? label);
  if (outcome?.error !== undefined) return { type, name, status: 'failed', error: outcome.error.message };
  if (outcome !== undefined) return { type, name, status: 'done', ...(wait === undefined && { value: outcome.value }) };
  if (wait !== undefined)
    return isRunning && history.waits.includes(wait)
      ? { type, name, status: 'pending', ageMs: wait.untilAgeMs ?? undefined }
      : { type, name, status: 'abandoned' };
  const { attempts = 0, problem: error } = history.progressOf(label) ?? {};
  if (!isRunning) return { type, name, status: 'abandoned', error };
  return { type, name, status: attempts > 0 ? 'retrying' : 'pending', attempts, error };
}

function eventsReadBy(history: History, label: string): readonly EventRef[] {
  const [wait, outcome] = [history.beginRecordOf(label)?.wait, history.outcomeOf(label)];
  if (wait?.type !== 'event' || outcome === undefined || outcome.error !== undefined) return [];
  return wait.events ? (outcome.value as EventRef[]) : [[wait.name, outcome.slot ?? 1]];
}

function eventEntry({ name, event: { ageMs, result } }: QueuedEvent, status: 'read' | 'unread'): TimelineEntry {
  return { type: 'event', name, status, ageMs, ...(result && { value: (JSON.parse(result) as StoredResult).value }) };
}

/** The compensations, latest step first, and then the confirmations. */
function finalEntries(transaction: TransactionHistory, history: History, labels: readonly string[]): TimelineEntry[] {
  const { state, attempts } = transaction;
  const isAbort = state === 'aborting' || state === 'aborted';
  const isDue = (operation: 'confirm' | 'cancel', label: string): boolean => {
    const { effect = 'none' } = history.progressOf(label) ?? {};
    if (operation === 'confirm') return !isAbort && state !== 'open' && effect === 'done';
    return effect !== 'none' && (isAbort || history.outcomeOf(label)?.error !== undefined);
  };
  // A committing saga may still be running steps. Its failed attempts belong to the confirmations only once every step
  // has an outcome.
  const isFinishing =
    isAbort || (state === 'committing' && labels.every((label) => history.outcomeOf(label) !== undefined));
  const statusWithoutMarker = hasEnded(state)
    ? 'done or settled'
    : isFinishing && attempts > 0
      ? 'retrying'
      : 'pending';
  const entriesOf = (operation: 'confirm' | 'cancel', type: TimelineEntry['type']): TimelineEntry[] =>
    labels.flatMap((name) => {
      if (history.isFinished(operation, name)) return { type, name, status: 'done' };
      return history.traitsOf(name)?.includes(operation) && isDue(operation, name)
        ? { type, name, status: statusWithoutMarker }
        : [];
    });
  return [...entriesOf('cancel', 'compensation').reverse(), ...entriesOf('confirm', 'confirmation')];
}
