/** One write of an object. Its creation is step 1, and each later write is the next step. */
export interface Write {
  readonly step: number | 'deleted';
  /** `unknown`: there was no answer, or an error of the server. It may be stored or not. */
  readonly outcome: 'acknowledged' | 'unknown';
  /** The resource version in the answer. The answer to a delete has none. */
  readonly revision?: number | undefined;
}

/** The writes of each object, by its name. Only the last write of an object may be unknown. */
export type History = ReadonlyMap<string, readonly Write[]>;

/** An event of a watch, or an object of a list. */
export interface Change {
  readonly name: string;
  readonly step: Write['step'];
  readonly revision: number;
}

/** What a watch received: an event, or the promise that no event up to a revision follows. */
export type Received = Change | { readonly bookmark: number };

/** All that a run has seen. */
export interface Observations {
  readonly history: History;
  /** The objects at the end, by where they were read. */
  readonly lists: ReadonlyMap<string, readonly Change[]>;
  /** The one of them that is of exactly `revision`. It decides the unknown writes. */
  readonly stored: readonly Change[];
  /** Of the last acknowledged write. Later events do not count. */
  readonly revision: number;
  readonly watches: ReadonlyMap<string, readonly Received[]>;
}

/** Something that must not happen. */
export interface Finding {
  /** `unexpected`: an object, an event or a refusal that no write explains. */
  readonly kind: 'lost' | 'missed' | 'outOfOrder' | 'unexpected';
  readonly text: string;
}

/** What the observations come to. */
export interface Verdict {
  readonly acknowledged: number;
  readonly unknown: number;
  /** The unknown writes that took effect. The watches owe their events, too. */
  readonly unknownStored: number;
  /** For each watch. */
  readonly eventsExpected: number;
  readonly findings: readonly Finding[];
}

interface NamedWrite extends Write {
  readonly name: string;
}

/** Compares lists and watches with what the writers were told. */
export function judge({ history, lists, stored, revision, watches }: Observations): Verdict {
  const writes = [...history].flatMap(([name, own]) => own.map((write) => ({ name, ...write })));
  const steps = new Map(stored.map(({ name, step }) => [name, step]));
  const expected = writes.filter(
    ({ name, step, outcome }) => outcome === 'acknowledged' || step === (steps.get(name) ?? 'deleted'),
  );
  const acknowledged = writes.filter(({ outcome }) => outcome === 'acknowledged').length;
  return {
    acknowledged,
    unknown: writes.length - acknowledged,
    unknownStored: expected.length - acknowledged,
    eventsExpected: expected.length,
    findings: [
      ...judgeLists(history, lists),
      ...[...watches].flatMap(([where, received]) => [...judgeWatch(where, received, expected, revision)]),
    ],
  };
}

/** A write is lost if any list has neither it nor a later one of its object. */
function* judgeLists(history: History, lists: Observations['lists']): Generator<Finding> {
  const lost = new Map<string, string[]>();
  for (const [where, list] of lists) {
    const objects = new Map(list.map((object) => [object.name, object]));
    for (const [name, writes] of history) {
      const object = objects.get(name);
      const reached = writes.findIndex((write) => (object ? isOf(write, object) : write.step === 'deleted'));
      if (reached >= 0) objects.delete(name);
      for (const { step, outcome } of writes.slice(reached + 1)) {
        const what = describe({ name, step });
        if (outcome === 'acknowledged') lost.set(what, [...(lost.get(what) ?? []), where]);
      }
    }
    for (const object of objects.values()) {
      yield { kind: 'unexpected', text: `${where} has ${describe(object)} at ${object.revision}: no such write` };
    }
  }
  for (const [what, where] of lost) yield { kind: 'lost', text: `${what} is not in ${where.join(', ')}` };
}

/** Only its event counts for a write. So a watch that had to begin again has missed all events in between. */
function* judgeWatch(
  where: string,
  received: readonly Received[],
  expected: readonly NamedWrite[],
  lastRevision: number,
): Generator<Finding> {
  const owed = new Map(expected.map((write) => [describe(write), write]));
  let reached = 0;
  for (const event of received) {
    if ('bookmark' in event) {
      reached = Math.max(reached, event.bookmark);
      continue;
    }
    const [what, write] = [describe(event), owed.get(describe(event))];
    const isOwed = write !== undefined && isOf(write, event) && owed.delete(what);
    const got = `the watch of ${where} got ${what} at ${event.revision}`;
    if (event.revision <= reached) yield { kind: 'outOfOrder', text: `${got}, after ${reached}` };
    else if (!isOwed && event.revision <= lastRevision) yield { kind: 'unexpected', text: `${got}: no such write` };
    reached = Math.max(reached, event.revision);
  }
  for (const what of owed.keys()) yield { kind: 'missed', text: `the watch of ${where} never got ${what}` };
}

function isOf(write: Write, { step, revision }: Change): boolean {
  return write.step === step && (write.revision ?? revision) === revision;
}

function describe({ name, step }: Pick<Change, 'name' | 'step'>): string {
  return step === 'deleted' ? `the deletion of ${name}` : `write ${step} of ${name}`;
}
