import { create } from 'quorate/membership';
import { answer } from '../child.js';
import { liveBytes } from '../memory.js';
import { SimulatedGroup } from './group.js';
import { least } from './least.js';
import { RecordingMachine, replay, restore, type Recording } from './recording.js';

/** What to measure in a scenario: nanoseconds of a step or of the least that it must do, or the bytes that a member keeps of each other one. */
export interface Question {
  readonly scenario: keyof typeof scenarios;
  readonly what: 'step' | 'least' | 'bytes';
  readonly seconds: number;
}

const SIZE = 1000;

/** What happens to a group. */
interface Scenario {
  /** Whether the members know each other from the start. */
  readonly isFounded: boolean;
  readonly run: (group: SimulatedGroup) => void;
}

const scenarios = {
  quiet: { isFounded: true, run: (group) => group.run(360_000) },
  '10 members change their metadata each second': {
    isFounded: true,
    run(group) {
      for (let i = 0; i < 300; i++) {
        group.describe(group.names[Math.floor(group.random() * SIZE)]!, { version: String(i) });
        group.run(100);
      }
    },
  },
  '100 members crash at once': {
    isFounded: true,
    run(group) {
      for (const name of group.names.filter((_, i) => i % 10 === 7)) group.crash(name, 60_000);
      group.run(30_000);
    },
  },
  'all join at once': {
    isFounded: false,
    run(group) {
      while (!group.isComplete) group.run(1000);
    },
  },
} as const satisfies Record<string, Scenario>;

/** The inputs of one member of each hundred. */
function record({ isFounded, run }: Scenario): Recording[] {
  const recordings: Recording[] = [];
  const make: typeof create = (options, state) => {
    if (!options.name.endsWith('50')) return create(options, state);
    const machine = new RecordingMachine(options, state);
    recordings.push(machine.recording);
    return machine;
  };
  run(new SimulatedGroup(SIZE, {}, 1, isFounded ? null : 0, make));
  return recordings;
}

/** The mean of all steps, replayed for so long. */
function stepNs(recordings: readonly Recording[], seconds: number, make: Parameters<typeof replay>[1]): number {
  let [ns, steps] = [0, 0];
  while (ns < 1e9 * seconds) {
    for (const recording of recordings) {
      ns += replay(recording, make);
      steps += recording.steps.length;
    }
  }
  return ns / steps;
}

function bytesAMember(recordings: readonly Recording[]): number {
  const before = liveBytes();
  const machines = recordings.map(restore);
  return (liveBytes() - before) / machines.reduce((sum, { size }) => sum + size, 0);
}

const recorded = new Map<string, readonly Recording[]>();

answer<Question>(({ scenario, what, seconds }) => {
  if (!recorded.has(scenario)) {
    recorded.set(scenario, record(scenarios[scenario]));
    gc!(); // the simulation
    for (const make of [create, least]) stepNs(recorded.get(scenario)!, seconds, make); // until the code is compiled
  }
  const recordings = recorded.get(scenario)!;
  return what === 'bytes' ? bytesAMember(recordings) : stepNs(recordings, seconds, what === 'step' ? create : least);
});
