import { answer } from '../child.ts';
import { SimulatedGroup } from './group.ts';

/** Measurements of a large group after one member crashes. */
export interface LargeCrash {
  /** The time from the crash until the first member reports the failure. */
  readonly firstMs: number;
  /** The time from the crash until all members report the failure. */
  readonly allMs: number;
  /** The number of failure reports about healthy members. */
  readonly falseAlarms: number;
  /** Messages received per member per second. */
  readonly messages: number;
  /** Simulated seconds per second of CPU time. */
  readonly speed: number;
  /** The peak memory of the process. */
  readonly bytes: number;
}

const QUIET_MS = 10_000;
const CRASH_MS = 60_000;

answer<number>((size): LargeCrash => {
  const group = new SimulatedGroup(size, {}, 1, null);
  group.run(QUIET_MS);
  const [at, before, began] = [group.now, group.messages, process.cpuUsage()];
  const crashed = group.names[7]!;
  group.crash(crashed, 2 * CRASH_MS);
  group.run(CRASH_MS);
  const { user, system } = process.cpuUsage(began);
  const failed = group.said.filter(({ type }) => type === 'failed');
  const truePositives = failed.filter(({ of }) => of === crashed);
  if (truePositives.length < size - 1) throw new Error(`only ${truePositives.length} of ${size - 1} know of the crash`);
  return {
    firstMs: truePositives[0]!.at - at,
    allMs: truePositives.at(-1)!.at - at,
    falseAlarms: failed.length - truePositives.length,
    messages: (1000 * (group.messages - before)) / CRASH_MS / size,
    speed: (1000 * CRASH_MS) / (user + system),
    bytes: 1024 * process.resourceUsage().maxRSS,
  };
});
