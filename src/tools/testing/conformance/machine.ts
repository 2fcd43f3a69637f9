/**
 * Conformance cases for a protocol's state machine (`Machine`), which must be deterministic and do no I/O. Each case
 * checks one property of a recorded random run. A `wake` input is the timer that the machine requests through `wakeAt`.
 */
import { checkNumber } from '../../../core/options.ts';
import { findDifference } from '../compare.ts';
import { ConformanceError, assert, assertEqual, described, type ConformanceCase } from './case.ts';
import { parsingCases } from './machine-messages.ts';
import { recordRun, takeAll, type MachineSetup, type RecordedRun, type RecordedStep } from './machine-run.ts';
import { checkPlain, freezeDeep } from './plain.ts';

/** What a machine guarantees. Selects the cases that {@link machineCases} returns. */
export interface MachineSupports {
  /**
   * A `wake` that comes before `wakeAt` changes nothing. Use `false` for a machine that does some work on every wake.
   */
  readonly earlyWakesIdle: boolean;
}

/**
 * How many consecutive `wake` inputs a machine may get without advancing its next deadline, `wakeAt`, before it is
 * considered stuck.
 */
const MAX_WAKES = 100;

/**
 * Returns the conformance cases that every `Machine` must pass, for any test runner. They run the machine on random
 * inputs and compare the runs. They do not check that the protocol is correct: use `Simulation` and the explorer for
 * that. Coverage depends on your inputs, so check how often they reach the states that matter.
 *
 * Takes O(runs · steps · size of the state).
 *
 * @throws InvalidOptionError
 */
export function machineCases<Message, Command, Output, Write, State>(
  setup: MachineSetup<Message, Command, Output, Write, State>,
  supports: MachineSupports,
): readonly ConformanceCase[] {
  const runs = checkNumber('runs', setup.runs ?? 20, { min: 1 });
  checkNumber('steps', setup.steps ?? 200, { min: 1 });
  type Run = RecordedRun<Message, Command, Output, Write, State>;
  const eachRun = (
    name: string,
    check: (run: Run, setup: MachineSetup<Message, Command, Output, Write, State>) => void,
  ): ConformanceCase => ({
    name,
    async run() {
      for (let seed = 1; seed <= runs; seed++) check(recordRun(setup, seed), setup);
    },
  });
  return [
    described(
      'A new machine asks for an immediate `wake`, and sets its first deadline during that wake.',
      eachRun('wants its first wake at once, and arms its timers then', checkFirstWake),
    ),
    eachRun('returns NOTHING exactly when there is nothing to do', takesUntilNothing),
    described('The machine is deterministic.', eachRun('does the same for the same inputs', isDeterministic)),
    eachRun('changes nothing about its inputs', checkInputsUnchanged),
    described(
      'The machine never mutates effects that it has returned.',
      eachRun('never touches again what it gave away', keepsEffectsIntact),
    ),
    described(
      'A machine resumed from a copy of the state behaves like the original.',
      eachRun('goes on alike from a copy of its state, at every step', resumesFromCopies),
    ),
    eachRun('has plain data for a state', checkPlainState),
    described(
      'Reading `wakeAt` or `state()` has no side effects.',
      eachRun('changes nothing when it is looked at', hasPureGetters),
    ),
    described(
      'An effect never waits for a write that the machine has not issued.',
      eachRun('lets effects wait for writes that it has made only', waitsForWrites),
    ),
    described(
      'Repeated wakes move `wakeAt` forward, so the host does not spin.',
      eachRun('comes to rest when it is woken', advancesWakeAt),
    ),
    ...(supports.earlyWakesIdle ? [eachRun('does nothing at a wake that comes too early', checkEarlyWakes)] : []),
    eachRun('sends plain data only', checkPlainMessages),
    ...(setup.parseMessage === undefined ? [] : parsingCases(setup, runs)),
  ];
}

type AnyRun<M, C, O, W, S> = RecordedRun<M, C, O, W, S>;
type AnySetup<M, C, O, W, S> = MachineSetup<M, C, O, W, S>;

function checkFirstWake<M, C, O, W, S>({ seed }: AnyRun<M, C, O, W, S>, setup: AnySetup<M, C, O, W, S>): void {
  const machine = setup.start(seed);
  assertEqual('wakeAt of a new machine', machine.wakeAt, -Infinity);
  machine.step({ type: 'wake' }, 5000);
  takeAll(machine);
  assert(machine.wakeAt > 5000, 'wakeAt to be later than the first wake', machine.wakeAt);
}

function takesUntilNothing<M, C, O, W, S>(
  { seed, steps }: AnyRun<M, C, O, W, S>,
  setup: AnySetup<M, C, O, W, S>,
): void {
  const machine = setup.start(seed);
  assertEqual('the effects of a new machine', takeAll(machine), []);
  for (const { input, now } of steps) {
    machine.step(structuredClone(input), now);
    takeAll(machine);
    assertEqual('the effects after take() returned NOTHING', takeAll(machine), []);
  }
}

function isDeterministic<M, C, O, W, S>({ seed, steps }: AnyRun<M, C, O, W, S>, setup: AnySetup<M, C, O, W, S>): void {
  const machine = setup.start(seed);
  for (const [stepIndex, step] of steps.entries()) {
    machine.step(structuredClone(step.input), step.now);
    expectStep(`seed ${seed}, step ${stepIndex}`, step, takeAll(machine), machine);
  }
}

function checkInputsUnchanged<M, C, O, W, S>(
  { seed, steps }: AnyRun<M, C, O, W, S>,
  setup: AnySetup<M, C, O, W, S>,
): void {
  const machine = setup.start(seed);
  for (const [stepIndex, step] of steps.entries()) {
    const input = freezeDeep(structuredClone(step.input));
    const effects = catchMutation(() => {
      machine.step(input, step.now);
      return takeAll(machine);
    });
    assertEqual(`seed ${seed}: the input of step ${stepIndex} afterwards`, input, step.input);
    expectStep(`seed ${seed}, step ${stepIndex} with a frozen input`, step, effects, machine);
  }
}

/** Runs `call`, and reports a `TypeError` as a write to a frozen input. */
function catchMutation<T>(call: () => T): T {
  try {
    return call();
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new ConformanceError(
      `expected the machine not to change its inputs; with a frozen input it threw: ${error.message}`,
      error,
    );
  }
}

/**
 * Checks that the machine never mutates effects that it has returned, by comparing the originals with copies.
 */
function keepsEffectsIntact<M, C, O, W, S>({ seed, steps }: AnyRun<M, C, O, W, S>): void {
  for (const [stepIndex, { originalEffects, effects }] of steps.entries()) {
    assertEqual(`seed ${seed}: the effects of step ${stepIndex}, at the end of the run`, originalEffects, effects);
  }
}

function resumesFromCopies<M, C, O, W, S>(
  { seed, steps }: AnyRun<M, C, O, W, S>,
  setup: AnySetup<M, C, O, W, S>,
): void {
  for (const [stepIndex, step] of steps.entries()) {
    const before = stepIndex === 0 ? setup.start(seed).state() : steps[stepIndex - 1]!.state;
    const machine = setup.resume(structuredClone(before), seed);
    machine.step(structuredClone(step.input), step.now);
    expectStep(`seed ${seed}, step ${stepIndex} of a copy`, step, takeAll(machine), machine);
  }
}

function checkPlainState<M, C, O, W, S>({ seed }: AnyRun<M, C, O, W, S>, setup: AnySetup<M, C, O, W, S>): void {
  const run = recordRun(setup, seed);
  const machine = setup.start(seed);
  checkPlain('the state', machine.state(), 'state');
  for (const { input, now } of run.steps) {
    machine.step(input, now);
    takeAll(machine);
    checkPlain('the state', machine.state(), 'state');
  }
}

function hasPureGetters<M, C, O, W, S>({ seed, steps }: AnyRun<M, C, O, W, S>, setup: AnySetup<M, C, O, W, S>): void {
  const machine = setup.start(seed);
  for (const [stepIndex, step] of steps.entries()) {
    for (let i = 0; i < 3; i++) void [machine.wakeAt, machine.state()];
    machine.step(structuredClone(step.input), step.now);
    void machine.wakeAt;
    expectStep(`seed ${seed}, step ${stepIndex} of a machine whose state is read`, step, takeAll(machine), machine);
  }
}

/**
 * Checks that each effect's `after`, the number of the write that must be durable first, refers to an existing write.
 */
function waitsForWrites<M, C, O, W, S>({ steps }: AnyRun<M, C, O, W, S>): void {
  let written = 0;
  for (const { writes, messages, outputs } of steps.flatMap(({ effects }) => effects)) {
    written += writes.length;
    for (const { after } of [...messages, ...outputs]) {
      assert(Number.isSafeInteger(after) && after >= 0, '`after` to be the number of a write, or 0', after);
      assert(after <= written, `\`after\` to be at most ${written}, the last write`, after);
    }
  }
}

function advancesWakeAt<M, C, O, W, S>({ seed, steps }: AnyRun<M, C, O, W, S>, setup: AnySetup<M, C, O, W, S>): void {
  for (const { state, wakeAt } of steps) {
    if (!Number.isFinite(wakeAt)) continue;
    const machine = setup.resume(structuredClone(state), seed);
    for (let wakes = 0; machine.wakeAt <= wakeAt; wakes++) {
      assert(wakes < MAX_WAKES, `wakeAt to advance from ${wakeAt} within ${MAX_WAKES} wakes`);
      machine.step({ type: 'wake' }, wakeAt);
      takeAll(machine);
    }
  }
}

function checkEarlyWakes<M, C, O, W, S>({ seed, steps }: AnyRun<M, C, O, W, S>, setup: AnySetup<M, C, O, W, S>): void {
  for (const [stepIndex, { state, wakeAt, now }] of steps.entries()) {
    if (wakeAt <= now) continue;
    const machine = setup.resume(structuredClone(state), seed);
    machine.step({ type: 'wake' }, now);
    const label = `seed ${seed}: an early wake after step ${stepIndex}`;
    assertEqual(`${label}: effects`, takeAll(machine), []);
    assertEqual(`${label}: the state`, machine.state(), state);
    assertEqual(`${label}: wakeAt`, machine.wakeAt, wakeAt);
  }
}

function checkPlainMessages<M, C, O, W, S>({ steps }: AnyRun<M, C, O, W, S>): void {
  for (const { originalEffects } of steps) {
    for (const { messages } of originalEffects)
      for (const { message } of messages) checkPlain('a message', message, 'message');
  }
}

function expectStep<M, C, O, W, S>(
  label: string,
  step: RecordedStep<M, C, O, W, S>,
  effects: unknown,
  machine: { state(): S; readonly wakeAt: number },
): void {
  if (findDifference(step.effects, effects) !== null) assertEqual(`${label}: effects`, effects, step.effects);
  assertEqual(`${label}: the state`, machine.state(), step.state);
  assertEqual(`${label}: wakeAt`, machine.wakeAt, step.wakeAt);
}
