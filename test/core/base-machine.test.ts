import { describe, expect, it } from 'vitest';
import { BaseMachine, NOTHING, type Effects } from '../../src/entries/core.ts';

interface State {
  timers?: Record<string, number>;
}

type Script = (machine: ScriptedMachine) => void;

/** A machine whose commands are functions that it runs on itself. */
class ScriptedMachine extends BaseMachine<string, Script, string, string, State> {
  readonly inputs: unknown[] = [];
  declare write: (record: string) => void;
  declare send: (to: string, message: string) => void;
  declare sendAtOnce: (to: string, message: string) => void;
  declare output: (output: string) => void;
  declare outputAtOnce: (output: string) => void;

  protected override onCommand(script: Script): void {
    script(this);
  }

  protected override onMessage(from: string, message: string, now: number): void {
    this.inputs.push([from, message, now]);
  }

  protected override onPeer(id: string, up: boolean, now: number): void {
    this.inputs.push([id, up, now]);
  }

  protected override onWake(now: number): void {
    this.inputs.push(now);
  }
}

/** Runs the commands, calling `take` after each, and returns the effects of the last command. */
function effectsOf(machine: ScriptedMachine, ...commands: readonly Script[]): Effects<string, string, string> {
  let effects = NOTHING as Effects<string, string, string>;
  for (const command of commands) {
    machine.step({ type: 'command', command }, 0);
    effects = machine.take();
  }
  return effects;
}

describe('BaseMachine', () => {
  it('returns the shared NOTHING object when there are no effects', () => {
    expect(effectsOf(new ScriptedMachine({}), () => {})).toBe(NOTHING);
  });

  it('returns each effect once, in order', () => {
    const machine = new ScriptedMachine({});
    const { outputs } = effectsOf(machine, () => ['a', 'b', 'c'].forEach((name) => machine.output(name)));
    expect(outputs.map(({ output }) => output)).toEqual(['a', 'b', 'c']);
    expect(machine.take()).toBe(NOTHING);
  });

  it('delays messages and outputs until all writes of the same step are stored', () => {
    const { messages, outputs } = effectsOf(new ScriptedMachine({}), (machine) => {
      machine.send('b', 'hello');
      machine.output('done');
      machine.write('one');
      machine.write('two');
    });
    expect(messages).toEqual([{ to: 'b', message: 'hello', after: 2 }]);
    expect(outputs).toEqual([{ output: 'done', after: 2 }]);
  });

  it('delays a message until the writes of earlier steps are stored', () => {
    const { messages } = effectsOf(
      new ScriptedMachine({}),
      (machine) => machine.write('one'),
      (machine) => machine.send('b', 'hello'),
    );
    expect(messages).toEqual([{ to: 'b', message: 'hello', after: 1 }]);
  });

  it('`sendAtOnce` does not wait for pending writes', () => {
    const { messages } = effectsOf(new ScriptedMachine({}), (machine) => {
      machine.write('one');
      machine.sendAtOnce('b', 'hello');
    });
    expect(messages).toEqual([{ to: 'b', message: 'hello', after: 0 }]);
  });

  it('`outputAtOnce` does not wait for pending writes', () => {
    const { outputs } = effectsOf(new ScriptedMachine({}), (machine) => {
      machine.write('one');
      machine.outputAtOnce('begin');
      machine.output('done');
    });
    expect(outputs).toEqual([
      { output: 'begin', after: 0 },
      { output: 'done', after: 1 },
    ]);
  });

  it('preserves write sequence numbers when restored from a copy of its state', () => {
    const machine = new ScriptedMachine({});
    effectsOf(machine, () => machine.write('one'));
    const { outputs } = effectsOf(new ScriptedMachine(structuredClone(machine.state())), (other) =>
      other.output('done'),
    );
    expect(outputs).toEqual([{ output: 'done', after: 1 }]);
  });

  it('sets `wakeAt` to the earliest timer, or to Infinity without timers', () => {
    expect(new ScriptedMachine({ timers: { beat: 30, election: 20, idle: Infinity } }).wakeAt).toBe(20);
    expect(new ScriptedMachine({}).wakeAt).toBe(Infinity);
  });

  it('dispatches each kind of input to its handler', () => {
    const machine = new ScriptedMachine({});
    machine.step({ type: 'message', from: 'b', message: 'hello' }, 1);
    machine.step({ type: 'peer', id: 'b', up: true }, 2);
    machine.step({ type: 'stored', upTo: 1 }, 3);
    machine.step({ type: 'wake' }, 4);
    expect(machine.inputs).toEqual([['b', 'hello', 1], ['b', true, 2], 4]);
  });
});
