import type { Mutant } from '../../../mutants.js';

const bug = (name: string, suite: string, file: string, find: string, replace: string): Mutant => ({
  ...{ name, find, replace },
  suite: `test/services/stream/events/${suite}.test.ts`,
  file: `services/stream/events/${file}.ts`,
});

/** Bugs of aggregates and projections. */
export const eventMutants: readonly Mutant[] = [
  bug('a command is appended whatever the version is', 'aggregate', 'aggregate', '{ expected, signal,', '{ signal,'),
  bug(
    'a command that may be written is decided again',
    'aggregate',
    'aggregate',
    'clock.now() - since >= KNOWN_MS',
    'false',
  ),
  bug('a transaction stores snapshots', 'aggregate', 'histories', 'snapshots.remember(', 'snapshots.keep('),
  bug(
    'an event that was rolled back stays cached',
    'on-sqlite',
    'histories',
    '!mayReuseIds.has(this.#log.link)',
    'true',
  ),
  bug('an expected version of 0 is ignored', 'aggregate', 'aggregate', 'expected !== undefined &&', 'expected &&'),
  bug(
    'a snapshot of other records is believed',
    'snapshots',
    'histories',
    'markOf(record.position, record) !== base.last',
    'false',
  ),
  bug('an event of a newer version is taken', 'upcasting', 'upcasting', ' || from > steps.length + 1', ''),
  bug(
    'a version is ready while it is far behind',
    'projections',
    'projection',
    'clock.now() - since <= maxLagMs',
    'true',
  ),
  bug(
    'a date shifts the shared objects of a snapshot',
    'snapshots',
    'state-text',
    'return note(dateAt(unpack(parts[0]!) as number));',
    'return dateAt(unpack(parts[0]!) as number);',
  ),
];
