import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { finishFormatSwitch } from '../../../src/replication/state/updates/changeover.ts';
import { LogKind } from '../../../src/replication/state/updates/log-kind.ts';

it.each([
  [1, [], true],
  [2, [], false],
  [1, [{ name: 'old' }], false],
])(
  'data at version %i with undeclared collections %j can revert to replicating calls: %s',
  (version, undeclared, goesBack) => {
    const machine = { contents: { store: { scheduler: {}, undeclared } } };
    expect(new LogKind(machine as never, { others: [] } as never, true).shouldSwitchBack(version)).toBe(goesBack);
  },
);

it('`finishFormatSwitch` takes snapshots until one covers the applied index', async () => {
  const clock = new VirtualClock();
  const indexes = [3, 4, 5, 6];
  const log = { status: () => ({ appliedIndex: 5 }), snapshot: async () => indexes.shift() };
  await Promise.all([finishFormatSwitch({ needsSnapshot: true, work: [] }, log as never, clock), clock.run(1)]);
  expect(indexes).toEqual([6]);
});
