import { expect, it, onTestFinished, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import {
  runMaintenance,
  MAINTENANCE_INTERVAL_MS,
  type StreamMaintenanceDeps,
} from '../../../../src/services/stream/embedded/maintenance.ts';
import { bareMember, LAYOUT } from './bare-member.ts';
import { append, definition, record, World } from './world.ts';

function startMaintenance(
  { clock, machine, missingKeyLabel: keyWanted }: Awaited<ReturnType<typeof bareMember>>,
  isLeader = true,
) {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const reporting = { onError: vi.fn(), log: vi.fn() };
  const askLeader = vi.fn<StreamMaintenanceDeps['askLeader']>(async () => {});
  void runMaintenance({
    clock,
    machine,
    missingKeyLabel: keyWanted,
    signal: stop.signal,
    reporter: new Reporter({ ...reporting, clock }),
    askLeader,
    isLeader: () => isLeader,
  });
  return { ...reporting, askLeader };
}

it('a stream member enforces stored retention limits in the background without a client', async () => {
  await using world = await World.open(['a']);
  const { engine } = world.running.get('a')!;
  const stream = await world.run(engine.open(definition('s', { maxBytes: 1 })));
  await world.run(append(engine, stream, [record('1'), record('2'), record('3')]));
  await world.clock.run(MAINTENANCE_INTERVAL_MS);
  expect(await world.run(engine.bounds(stream))).toMatchObject([{ start: 2, end: 3 }]);
});

it.each([
  [{}, true, 0],
  [{ maxBytes: 3 * 64 }, true, 0],
  [{ maxBytes: 3 * 63 }, true, 25],
  [{ maxBytes: 1 }, false, 0],
  [{ maxBytes: 1, versioned: true }, true, 0],
  [{ maxAgeMs: 1 }, true, 25],
  [{ maxAgeMs: 16 * 3 * MAINTENANCE_INTERVAL_MS }, true, 9],
  [{ maxAgeMs: 1e9 }, true, 3],
])(
  'with limits %o and `isLeader: %s`, %i of 25 maintenance rounds run a retention sweep',
  async (limits, isLeader, sweeps) => {
    const member = await bareMember({ versioned: 'versioned' in limits });
    await member.append(1, 'k', '1'.repeat(34));
    await member.engine.open({ ...LAYOUT, ...limits });
    const { askLeader } = startMaintenance(member, isLeader);
    await member.clock.run(24.5 * MAINTENANCE_INTERVAL_MS);
    expect(askLeader).toHaveBeenCalledTimes(sweeps);
  },
);

it('maintenance requests a missing data key in each round, and reports only permanent failures', async () => {
  const member = await bareMember();
  const { askLeader, onError } = startMaintenance(member, false);
  member.missingKeyLabel.mockReturnValue('a 2');
  for (const code of ['timeout', 'closed', 'stream-deleted', 'not-supported'])
    askLeader.mockRejectedValueOnce(new QuorateError(code, code));
  await member.clock.run(4.5 * MAINTENANCE_INTERVAL_MS);
  expect(askLeader).toHaveBeenLastCalledWith({ $stream: 'rekey', madeFor: 'a 2' });
  expect(onError.mock.calls).toMatchObject([[{ code: 'not-supported' }]]);
});

it.each([
  ['append', 0],
  ['rekey append', 0],
  ['append rekey', 1],
  ['append rekey trim', 0],
  ['append rekey append trim', 1],
])('after the steps "%s", maintenance logs %i warning(s) about unencrypted records', async (steps, warnings) => {
  const member = await bareMember();
  for (const step of steps.split(' ')) {
    if (step === 'append') await member.append(1);
    else if (step === 'trim') await member.engine.trim(member.info, 1, 1);
    else await member.ask({ $stream: 'rekey', madeFor: 'a 1' }, {});
  }
  const { log } = startMaintenance(member);
  await member.clock.run(1.5 * MAINTENANCE_INTERVAL_MS);
  expect(log).toHaveBeenCalledTimes(warnings);
});
