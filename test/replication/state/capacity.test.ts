import { expect, it, vi } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { CapacityMonitor, parseCapacity, percentOf, type Usage } from '../../../src/replication/state/capacity.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const USAGE = { resource: 'jobs', used: 160, limit: 200, remedy: 'delete jobs' };
const CAPACITY = { ...USAGE, member: 'a', unit: 'bytes', isNearlyFull: true } as const;

function setUp(...usages: Partial<Usage>[]) {
  const [clock, log] = [new VirtualClock(5000), vi.fn()];
  const monitor = new CapacityMonitor('a', clock, new Reporter({ log }));
  for (const usage of usages) monitor.add(() => ({ ...USAGE, ...usage }));
  const warningsAfter = (ms: number): number => {
    log.mockClear();
    clock.advance(ms);
    monitor.check();
    return log.mock.calls.length;
  };
  return { clock, monitor, warningsAfter };
}

it('a resource is nearly full at 80 % of its limit, unless its gauge sets `isNearlyFull`', () => {
  const { monitor } = setUp({ used: 159 }, {}, { isNearlyFull: false }, { used: 1, isNearlyFull: true });
  expect(monitor.read().map(({ isNearlyFull }) => isNearlyFull)).toEqual([false, true, false, true]);
});

it('a monitor skips gauges that throw or have no measurement', () => {
  const { monitor } = setUp({});
  monitor.add(() => null);
  monitor.add(() => {
    throw new Error('closed');
  });
  expect(monitor.read()).toEqual([CAPACITY]);
});

it('a monitor warns of each nearly full resource once an hour', () => {
  const { warningsAfter } = setUp({ resource: 'store', used: 1 }, {}, { resource: 'sagas' });
  expect([0, 3_599_999, 1, 1].map(warningsAfter)).toEqual([2, 0, 2, 0]);
});

it.each([
  ['grown', { appliedIndex: 10, lastIndex: 15 }],
  ['been truncated', { appliedIndex: 7, lastIndex: 7 }],
])(
  'a monitor delays all warnings except the heap warning until replay ends, if the log has %s meanwhile',
  (_, later) => {
    const { monitor, warningsAfter } = setUp({}, { resource: 'sagas' }, { resource: 'heap' });
    let status = { appliedIndex: 5, lastIndex: 10 };
    monitor.skipReplay({ status: () => status });
    expect(warningsAfter(0)).toBe(1);
    status = later;
    expect(warningsAfter(0)).toBe(2);
  },
);

it('`checkSoon` measures after the current write, at most once in 100 ms', async () => {
  const { clock, monitor } = setUp();
  const gauge = vi.fn(() => null);
  monitor.add(gauge);
  monitor.checkSoon();
  const counts = [gauge.mock.calls.length];
  for (const ms of [99, 1, 99]) {
    clock.advance(ms);
    monitor.checkSoon();
    await clock.run(0);
    counts.push(gauge.mock.calls.length);
  }
  expect(counts).toEqual([0, 1, 2, 2]);
});

it('`percentOf` rounds down', () => {
  expect(percentOf({ ...CAPACITY, used: 199 })).toBe(99);
});

it('`parseCapacity` keeps only the complete entries of a list', () => {
  const fields = ['member', 'resource', 'unit', 'remedy', 'used', 'limit'];
  expect(parseCapacity([null, ...fields.map((name) => ({ ...CAPACITY, [name]: null })), CAPACITY])).toEqual([CAPACITY]);
  expect(parseCapacity(undefined)).toEqual([]);
});
