import { describe, expect, it } from 'vitest';
import { defineState } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ClockCheck } from '../../../src/replication/state/clock-check.ts';
import { CollectionMachine } from '../../../src/replication/state/machine.ts';
import type { Peers } from '../../../src/replication/state/peers.ts';
import { announcement, type ProgramVersionInfo } from '../../../src/replication/state/programs.ts';
import { StateClock } from '../../../src/replication/state/state-clock.ts';
import { Versions } from '../../../src/replication/state/versions.ts';

/**
 * Returns which members serve and which migrate, given the announcements of members 0, 1, ... and data at version 2.
 */
function planFor(programs: readonly Partial<ProgramVersionInfo>[], voters = programs.length) {
  const definition = defineState({}, {});
  const machine = new CollectionMachine(definition, {});
  machine.contents.chain = { epoch: 1, sequence: 0, version: 2 };
  const all = Object.keys(programs);
  for (const [id, { version = 2, ...more }] of Object.entries(programs)) {
    const facts = { version, wanted: version, reverts: true, failure: null, origin: null, ...more };
    machine.programs.announce(announcement(id, [], facts));
  }
  const peers = { id: 'observer', all, voters: all.slice(0, voters) } as unknown as Peers;
  const versions = new Versions({ id: peers.id, definition, machine, peers, revertTo: undefined });
  return {
    serving: versions.serving.join(''),
    migrations: all.map((id) => versions.migrationTarget(id) ?? '-').join(''),
  };
}

const running = (versions: string) => Array.from(versions, (version) => ({ version: Number(version) }));

describe('data at version 2', () => {
  it.each([
    ['32', '--'],
    ['3232', '----'],
    ['3233', '3-33'],
    ['32322', '-----'],
    ['32323', '3-3-3'],
    ['423', '--3'],
    ['1212', '----'],
    ['1211', '-1--'],
    ['31121', '---1-'],
    ['123', '---'],
  ])('is migrated only if a majority is upgraded (member versions: %s, migrations: %s)', (versions, migrations) => {
    expect(planFor(running(versions)).migrations).toBe(migrations);
  });

  it('does not count learners towards the majority for a migration', () => {
    expect(planFor(running('22333'), 3).migrations).toBe('-----');
  });

  it("is migrated by another member if one member's migration failed", () => {
    expect(planFor([...running('23'), { version: 3, failure: 'threw' }]).migrations).toBe('-3-');
  });

  it('is not reverted for a member whose revert has failed', () => {
    expect(planFor([...running('12'), { wanted: 1, failure: 'threw' }]).migrations).toBe('---');
  });

  it('is not reverted by a release that has no `revert`', () => {
    expect(planFor([...running('11'), { reverts: false }]).migrations).toBe('---');
  });

  it('is migrated to version 9 before version 10', () => {
    expect(planFor([{ version: 10 }, ...running('29')]).migrations).toBe('--9');
  });
});

it.each([
  [[60, null, null, null], 0],
  [[-60, null, null], 0],
  [[60, 70, null, null], 0],
  [[60, 70, 80, null], 60],
  [[60, 60, 0, 0], 0],
  [[90, -30, 70, 80], 70],
  [[-90, -70, 30, -80], -70],
  [[60], 0],
  [[-60], -60],
])(
  'when peer clocks are %j s ahead, `context.time` follows the majority and shifts by %i s',
  async (ahead, seconds) => {
    const clock = new VirtualClock(0, 1_700_000_000_000);
    const time = new StateClock(clock);
    const walls = ahead.map((by) => () => (by === null ? null : clock.wall() + 1000 * by));
    const timeOf = async (id: string) => walls[Number(id)]!();
    const check = new ClockCheck({
      id: 'a',
      clock,
      time,
      others: () => Object.keys(ahead),
      timeOf,
      reachQuorum: async () => {},
    });
    await clock.run(2500);
    check.close();
    expect(time.read() - clock.wall()).toBe(1000 * seconds);
  },
);
