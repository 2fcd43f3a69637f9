/**
 * Runs a protocol's state machine (`Machine`) on random inputs, and records each step for the conformance cases. A
 * machine does no I/O: `step` feeds it an input, and `take` returns the resulting writes, messages and outputs.
 */
import { NOTHING, type Effects, type Input, type Machine } from '../../../core/machine.ts';
import { nextRandom, seedRandom } from '../../../core/random.ts';
import { ConformanceError, assert } from './case.ts';

/** How {@link machineCases} creates machines and their inputs. */
export interface MachineSetup<Message, Command, Output, Write, State> {
  /** Creates a machine in its initial state. The same seed must give the same machine. */
  start(seed: number): Machine<Message, Command, Output, Write, State>;
  /**
   * Creates a machine that continues from the state of another machine with the same seed. It may keep and change
   * `state`.
   */
  resume(state: State, seed: number): Machine<Message, Command, Output, Write, State>;
  /**
   * Creates the generator of random inputs for one run: timely and late messages, commands, and answers to the
   * machine's requests. The kit itself adds the `wake` inputs that the machine asks for.
   */
  inputs(random: () => number): MachineInputs<Message, Command, Output, Write, State>;
  /** The protocol's `parseMessage`. @defaultValue none: the parsing cases are skipped */
  parseMessage?(value: unknown): Message | undefined;
  /** How many random runs there are. @defaultValue 20 */
  readonly runs?: number;
  /** How many inputs a run has. @defaultValue 200 */
  readonly steps?: number;
}

/** Generates the inputs of one random run. */
export interface MachineInputs<Message, Command, Output, Write, State> {
  /** Returns the next input. @param state - the machine's current state; do not change it */
  next(state: State): Input<Message, Command>;
  /** Receives the machine's effects, such as its writes and its requests to the host. */
  did(effects: Effects<Message, Output, Write>): void;
}

/** One step of a recorded run. It holds deep copies, so that later mutations can be detected. */
export interface RecordedStep<Message, Command, Output, Write, State> {
  readonly input: Input<Message, Command>;
  readonly now: number;
  readonly effects: readonly Effects<Message, Output, Write>[];
  /** The original effect objects that the machine returned, not copies. */
  readonly originalEffects: readonly Effects<Message, Output, Write>[];
  /** The state after the step. */
  readonly state: State;
  readonly wakeAt: number;
}

/** A random run of a machine, to be compared with others. */
export interface RecordedRun<Message, Command, Output, Write, State> {
  readonly seed: number;
  readonly steps: readonly RecordedStep<Message, Command, Output, Write, State>[];
}

/** Limits calls of `take()`, because a machine that never stops producing effects would hang its host. */
const MAX_EFFECT_ROUNDS = 1000;

/** Calls `take()` until it returns `NOTHING`. */
export function takeAll<Message, Output, Write>(
  machine: Pick<Machine<Message, never, Output, Write, never>, 'take'>,
): Effects<Message, Output, Write>[] {
  const all: Effects<Message, Output, Write>[] = [];
  for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
    const { writes, messages, outputs } = effects;
    const empty = writes.length + messages.length + outputs.length === 0;
    if (empty) throw new ConformanceError('expected take() to return NOTHING itself when there is nothing to do');
    all.push(effects);
    assert(all.length <= MAX_EFFECT_ROUNDS, `take() to return NOTHING within ${MAX_EFFECT_ROUNDS} takes`);
  }
  return all;
}

/**
 * Runs a machine on random inputs, and records every step. The inputs include the `wake` (timer) inputs that the
 * machine requests through `wakeAt`.
 */
export function recordRun<Message, Command, Output, Write, State>(
  setup: MachineSetup<Message, Command, Output, Write, State>,
  seed: number,
): RecordedRun<Message, Command, Output, Write, State> {
  const generator = seedRandom(seed, 1);
  const random = (): number => nextRandom(generator);
  const machine = setup.start(seed);
  const inputs = setup.inputs(random);
  const steps: RecordedStep<Message, Command, Output, Write, State>[] = [];
  for (let now = 0; steps.length < (setup.steps ?? 200);) {
    const drawn = drawStep(machine, inputs, now, random);
    now = drawn.now;
    const input = structuredClone(drawn.input);
    machine.step(drawn.input, now);
    const originalEffects = takeAll(machine);
    for (const effects of originalEffects) inputs.did(effects);
    const [effects, state] = [structuredClone(originalEffects), structuredClone(machine.state())];
    steps.push({ input, now, effects, originalEffects, state, wakeAt: machine.wakeAt });
  }
  return { seed, steps };
}

/** Picks the next input and its time: either a `wake` at the machine's deadline, or a random input up to 4 ms later. */
function drawStep<Message, Command, State>(
  machine: Machine<Message, Command, unknown, unknown, State>,
  inputs: Pick<MachineInputs<Message, Command, never, never, State>, 'next'>,
  now: number,
  random: () => number,
): { readonly input: Input<Message, Command>; readonly now: number } {
  const { wakeAt } = machine;
  if (wakeAt === -Infinity || (wakeAt < Infinity && random() < 0.15)) {
    return { input: { type: 'wake' }, now: Math.max(now, wakeAt) };
  }
  const later = now + Math.floor(random() * 5);
  return { input: inputs.next(machine.state()), now: later };
}
