import { describe, expect, it } from 'vitest';
import { BaseMachine, NOTHING, type Effects } from '../../../src/entries/core.js';

interface State {
  timers?: Record<string, number>;
}

type Does = (machine: Scripted) => void;

/** Does what a command says. */
class Scripted extends BaseMachine<string, Does, string, string, State> {
  readonly inputs: unknown[] = [];
  declare write: (record: string) => void;
  declare send: (to: string, message: string) => void;
  declare sendAtOnce: (to: string, message: string) => void;
  declare output: (output: string) => void;
  declare outputAtOnce: (output: string) => void;

  protected override onCommand(does: Does): void {
    does(this);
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

/** What a machine wants after these commands, of which each has a take of its own. */
function effectsOf(machine: Scripted, ...commands: readonly Does[]): Effects<string, string, string> {
  let effects = NOTHING as Effects<string, string, string>;
  for (const command of commands) {
    machine.step({ type: 'command', command }, 0);
    effects = machine.take();
  }
  return effects;
}

describe('a machine that gathers its effects', () => {
  it('returns NOTHING itself when there is nothing to do', () => {
    expect(effectsOf(new Scripted({}), () => {})).toBe(NOTHING);
  });

  it('hands effects over once, in their order', () => {
    const machine = new Scripted({});
    const { outputs } = effectsOf(machine, () => ['a', 'b', 'c'].forEach((name) => machine.output(name)));
    expect(outputs.map(({ output }) => output)).toEqual(['a', 'b', 'c']);
    expect(machine.take()).toBe(NOTHING);
  });

  it('lets messages and outputs wait for a write of the same step, also for a later one', () => {
    const { messages, outputs } = effectsOf(new Scripted({}), (machine) => {
      machine.send('b', 'hello');
      machine.output('done');
      machine.write('one');
      machine.write('two');
    });
    expect(messages).toEqual([{ to: 'b', message: 'hello', after: 2 }]);
    expect(outputs).toEqual([{ output: 'done', after: 2 }]);
  });

  it('lets effects wait for the writes of earlier steps', () => {
    const { messages } = effectsOf(
      new Scripted({}),
      (machine) => machine.write('one'),
      (machine) => machine.send('b', 'hello'),
    );
    expect(messages).toEqual([{ to: 'b', message: 'hello', after: 1 }]);
  });

  it('sends at once what need not wait', () => {
    const { messages } = effectsOf(new Scripted({}), (machine) => {
      machine.write('one');
      machine.sendAtOnce('b', 'hello');
    });
    expect(messages).toEqual([{ to: 'b', message: 'hello', after: 0 }]);
  });

  it('tells its host at once what need not wait', () => {
    const { outputs } = effectsOf(new Scripted({}), (machine) => {
      machine.write('one');
      machine.outputAtOnce('begin');
      machine.output('done');
    });
    expect(outputs).toEqual([
      { output: 'begin', after: 0 },
      { output: 'done', after: 1 },
    ]);
  });

  it('goes on with the numbers of writes from a copy of its state', () => {
    const machine = new Scripted({});
    effectsOf(machine, () => machine.write('one'));
    const { outputs } = effectsOf(new Scripted(structuredClone(machine.state())), (other) => other.output('done'));
    expect(outputs).toEqual([{ output: 'done', after: 1 }]);
  });

  it('wakes at the earliest of its timers, and never without any', () => {
    expect(new Scripted({ timers: { beat: 30, election: 20, idle: Infinity } }).wakeAt).toBe(20);
    expect(new Scripted({}).wakeAt).toBe(Infinity);
  });

  it('calls the method for each kind of input', () => {
    const machine = new Scripted({});
    machine.step({ type: 'message', from: 'b', message: 'hello' }, 1);
    machine.step({ type: 'peer', id: 'b', up: true }, 2);
    machine.step({ type: 'stored', upTo: 1 }, 3);
    machine.step({ type: 'wake' }, 4);
    expect(machine.inputs).toEqual([['b', 'hello', 1], ['b', true, 2], 4]);
  });
});
