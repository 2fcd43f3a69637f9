import type { Mutant } from '../../../mutants.js';

const inQueue = 'test/services/jobs/schedules/in-queue.test.ts';
const inStore = 'test/services/jobs/schedules/in-store.test.ts';
const workers = 'test/services/jobs/schedules/dispatcher.system.test.ts';
const timing = 'test/services/jobs/schedules/timing.test.ts';

const bug = (name: string, suite: string, file: string, find: string, replace: string): Mutant => ({
  ...{ name, suite, find, replace },
  file: `services/jobs/schedules/${file}.ts`,
});

/** Bugs by which a slot runs twice, early or not at all. */
export const scheduleMutants: readonly Mutant[] = [
  bug('takes an answer that is not later than the question', timing, 'timing', 'slot > time', 'slot >= time'),
  bug('loses one of two daily slots when clocks go forward', timing, 'timing', "'no-wildcard'", "'single-value'"),
  bug('trusts a timer that fires early', inQueue, 'loop', 'record.next > now)', 'record.next > now + 5)'),
  bug('lets all replicas write for each slot', inQueue, 'loop', '(this.#standsBy ? standByMs : 0)', '0'),
  bug('lets a new replica call slots missed at once', inQueue, 'loop', 'if (isFirst) return standByMs;', ''),
  bug('offers a full queue all slots for ever', inQueue, 'loop', 'this.#isFull ? 1 : Infinity', 'Infinity'),
  bug('repeats slots after the clock went back', inQueue, 'plan', 'Math.max(now, old.last ?? 0)', 'now'),
  bug('makes up slots from before a change', inQueue, 'plan', 'Math.max(first, since)', 'first'),
  bug('lets an old replica undo a definition', inQueue, 'plan', '=== version && wasReplaced', '=== version && false'),
  bug('lets all workers write for each slot', workers, 'dispatcher', 'taken.includes(false)', 'false'),
  bug('patrols only the first page', workers, 'dispatcher', 'infos.at(-1)?.name ?? null', 'null'),
  bug('lets a new worker call slots missed', workers, 'dispatcher', 'startedAt: 0', 'startedAt: now'),
  bug('lets runs pile up', inQueue, 'plan', 'maxBacklog) - backlog', 'maxBacklog)'),
  bug('counts the end of a former owner', inStore, 'slot-runs', '(open[3] === token ? end : open)', 'end'),
  bug('counts a start twice whose answer was lost', inStore, 'slot-runs', 'open[3] === token ? open : [', '['),
  bug('loses a run that close cut short', inStore, 'slot-runs', 'reason) return false;', 'reason) return true;'),
];
