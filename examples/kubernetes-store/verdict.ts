/** One write of an object. Its creation is step 1, and each later write is the next step. */
export interface Write {
  readonly step: number | 'deleted';
  /** `unknown` means no response or a server error: the write may or may not be stored. */
  readonly outcome: 'acknowledged' | 'unknown';
  /** The resource version from the response. Absent for a delete. */
  readonly revision?: number | undefined;
}

/** The writes of each object, by its name. Only the last write of an object may be unknown. */
export type History = ReadonlyMap<string, readonly Write[]>;

/** A watch event, or an object from a list. */
export interface Change {
  readonly name: string;
  readonly step: Write['step'];
  readonly revision: number;
}

/** A watch event, or a bookmark guaranteeing that all events up to a revision have been sent. */
export type WatchItem = Change | { readonly bookmark: number };

/** Everything recorded during a run. */
export interface Observations {
  readonly history: History;
  /** The final list of objects from each source. */
  readonly lists: ReadonlyMap<string, readonly Change[]>;
  /** A list taken at exactly `revision`. It determines which unknown writes took effect. */
  readonly stored: readonly Change[];
  /** The revision of the last acknowledged write. Later events are ignored. */
  readonly revision: number;
  readonly watches: ReadonlyMap<string, readonly WatchItem[]>;
}

/** A consistency violation. */
export interface Finding {
  /** `unexpected`: an object, an event or a refusal that no write explains. */
  readonly kind: 'lost' | 'missed' | 'outOfOrder' | 'unexpected';
  readonly text: string;
}

/** The result of checking the observations. */
export interface Verdict {
  readonly acknowledged: number;
  readonly unknown: number;
  /** The number of unknown writes that took effect. Watches must deliver their events too. */
  readonly unknownStored: number;
  /** The number of events expected per watch. */
  readonly eventsExpected: number;
  readonly findings: readonly Finding[];
}

interface NamedWrite extends Write {
  readonly name: string;
}

/** Checks the lists and watches against the responses that the writers received. */
export function judge({ history, lists, stored, revision, watches }: Observations): Verdict {
  const writes = [...history].flatMap(([name, objectWrites]) => objectWrites.map((write) => ({ name, ...write })));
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
      ...checkLists(history, lists),
      ...[...watches].flatMap(([source, received]) => [...checkWatch(source, received, expected, revision)]),
    ],
  };
}

/** A write is lost if some list contains neither that write nor a later write to the same object. */
function* checkLists(history: History, lists: Observations['lists']): Generator<Finding> {
  const lost = new Map<string, string[]>();
  for (const [source, list] of lists) {
    const objects = new Map(list.map((object) => [object.name, object]));
    for (const [name, writes] of history) {
      const object = objects.get(name);
      const reached = writes.findIndex((write) => (object ? matches(write, object) : write.step === 'deleted'));
      if (reached >= 0) objects.delete(name);
      for (const { step, outcome } of writes.slice(reached + 1)) {
        const label = describe({ name, step });
        if (outcome === 'acknowledged') lost.set(label, [...(lost.get(label) ?? []), source]);
      }
    }
    for (const object of objects.values()) {
      yield { kind: 'unexpected', text: `${source} has ${describe(object)} at ${object.revision}: no such write` };
    }
  }
  for (const [label, source] of lost) yield { kind: 'lost', text: `${label} is not in ${source.join(', ')}` };
}

/** Every write needs its own event, so a watch that resumed after a gap has missed the events in that gap. */
function* checkWatch(
  source: string,
  received: readonly WatchItem[],
  expected: readonly NamedWrite[],
  lastRevision: number,
): Generator<Finding> {
  const pending = new Map(expected.map((write) => [describe(write), write]));
  let reached = 0;
  for (const event of received) {
    if ('bookmark' in event) {
      reached = Math.max(reached, event.bookmark);
      continue;
    }
    const [label, write] = [describe(event), pending.get(describe(event))];
    const isExpected = write !== undefined && matches(write, event) && pending.delete(label);
    const got = `the watch of ${source} got ${label} at ${event.revision}`;
    if (event.revision <= reached) yield { kind: 'outOfOrder', text: `${got}, after ${reached}` };
    else if (!isExpected && event.revision <= lastRevision) yield { kind: 'unexpected', text: `${got}: no such write` };
    reached = Math.max(reached, event.revision);
  }
  for (const label of pending.keys()) yield { kind: 'missed', text: `the watch of ${source} never got ${label}` };
}

function matches(write: Write, { step, revision }: Change): boolean {
  return write.step === step && (write.revision ?? revision) === revision;
}

function describe({ name, step }: Pick<Change, 'name' | 'step'>): string {
  return step === 'deleted' ? `the deletion of ${name}` : `write ${step} of ${name}`;
}
