import { describe, expect, it } from 'vitest';
import { NOTHING, type Clock, type Effects, type Input, type Machine } from '../../../src/entries/core.js';
import { Driver } from '../../../src/entries/host.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { CountingClock } from './counting-clock.js';

type TestEffects = Effects<string, string, string>;

/** A machine controlled by the test: each command holds the effects that the next `take` returns. */
class Puppet implements Machine<string, Partial<TestEffects>, string, string, null> {
  wakeAt = Infinity;
  readonly steps: { readonly type: string; readonly at: number; readonly upTo?: number }[] = [];
  takes = 0;
  /** Called with each input, within step. */
  onStep: (input: Input<string, Partial<TestEffects>>) => void = () => {};
  #effects: TestEffects[] = [];

  step(input: Input<string, Partial<TestEffects>>, now: number): void {
    this.steps.push({ type: input.type, at: now, ...(input.type === 'stored' ? { upTo: input.upTo } : {}) });
    if (input.type === 'command') this.#effects.push({ ...NOTHING, ...input.command });
    this.onStep(input);
  }

  take(): TestEffects {
    this.takes++;
    const all = this.#effects;
    this.#effects = [];
    if (all.length === 0) return NOTHING;
    return {
      writes: all.flatMap(({ writes }) => writes),
      messages: all.flatMap(({ messages }) => messages),
      outputs: all.flatMap(({ outputs }) => outputs),
    };
  }

  state(): null {
    return null;
  }
}

/** Drives a `ScriptedMachine` with a manually controlled disk, and logs every write, message and output in `left`. */
class Stage {
  readonly puppet = new Puppet();
  readonly clock = new VirtualClock();
  readonly counting = new CountingClock(this.clock);
  readonly left: string[] = [];
  readonly failures: unknown[] = [];
  /** The submitted writes, in order, with callbacks to complete or fail them. */
  readonly disk: { readonly writes: readonly string[]; done(): void; fail(error: unknown): void }[] = [];
  onDeliver: (output: string) => void = () => {};
  onSend: (message: string) => void = () => {};
  store: (writes: readonly string[], stored: (count: number) => void) => Promise<void> = (writes) =>
    new Promise((resolve, reject) => this.disk.push({ writes, done: resolve, fail: reject }));
  readonly driver: Driver<string, Partial<TestEffects>, string, string, null>;

  constructor(clock?: Clock) {
    this.driver = new Driver({
      machine: this.puppet,
      clock: clock ?? this.counting,
      send: (to, message) => {
        this.left.push(`${message} to ${to}`);
        this.onSend(message);
      },
      store: (writes, stored) => {
        this.left.push(`store ${writes.join(' ')}`);
        return this.store(writes, stored);
      },
      deliver: (output) => {
        this.left.push(output);
        this.onDeliver(output);
      },
      failed: (error) => this.failures.push(error),
    });
  }

  command(effects: Partial<TestEffects>): void {
    this.driver.input({ type: 'command', command: effects });
  }

  /** Lets promises settle. */
  rest(): Promise<void> {
    return this.clock.run(0);
  }
}

const message = (text: string, after = 0): TestEffects['messages'][number] => ({ to: 'b', message: text, after });
const output = (text: string, after = 0): TestEffects['outputs'][number] => ({ output: text, after });

describe('Driver turns', () => {
  it('steps all inputs of one event loop turn before collecting effects', async () => {
    const stage = new Stage();
    stage.command({ outputs: [output('1')] });
    stage.command({ outputs: [output('2')] });
    stage.driver.input({ type: 'message', from: 'b', message: 'hello' });
    expect(stage.puppet.steps).toEqual([]);
    await stage.rest();
    expect(stage.puppet.steps.map(({ type }) => type)).toEqual(['command', 'command', 'message']);
    expect(stage.puppet.takes).toBe(2); // one take returns the effects, and one returns NOTHING
    expect(stage.left).toEqual(['1', '2']);
  });

  it('calls take() until it returns NOTHING', async () => {
    const stage = new Stage();
    let more = 3;
    const take = stage.puppet.take.bind(stage.puppet);
    stage.puppet.take = () => (more-- > 0 ? { ...NOTHING, outputs: [output(`take ${more}`)] } : take());
    stage.driver.input({ type: 'wake' });
    await stage.rest();
    expect(stage.left).toEqual(['take 2', 'take 1', 'take 0']);
  });

  it('starts writes first, then sends messages, then delivers outputs', async () => {
    const stage = new Stage();
    stage.command({ outputs: [output('decision')], messages: [message('hello')], writes: ['record'] });
    await stage.rest();
    expect(stage.left).toEqual(['store record', 'hello to b', 'decision']);
  });

  it('delivers outputs, in order, only after a write deferred to a microtask has started', async () => {
    const stage = new Stage();
    stage.store = () =>
      new Promise(() => {
        queueMicrotask(() => {
          stage.left.push('the disk begins');
          stage.command({ outputs: [output('later')] });
        });
      });
    stage.command({ outputs: [output('first'), output('durable', 1), output('second')], writes: ['record'] });
    await stage.rest();
    expect(stage.left).toEqual(['store record', 'the disk begins', 'first', 'second', 'later']);
  });

  it('passes the current time to the machine', async () => {
    const stage = new Stage();
    stage.clock.advance(42);
    stage.driver.input({ type: 'wake' });
    await stage.rest();
    expect(stage.puppet.steps).toEqual([{ type: 'wake', at: 42 }]);
  });

  it('defers an input submitted during delivery instead of re-entering the machine', async () => {
    const stage = new Stage();
    let depth = 0;
    stage.puppet.onStep = () => {
      expect(++depth).toBe(1);
      depth--;
    };
    stage.onDeliver = (text) => {
      depth++;
      if (text === 'ask') stage.command({ outputs: [output('answered')] });
      depth--;
    };
    stage.command({ outputs: [output('ask'), output('other')] });
    await stage.rest();
    expect(stage.left).toEqual(['ask', 'other', 'answered']);
  });

  it('does not re-enter the machine when the journal completes synchronously', async () => {
    const stage = new Stage();
    stage.store = () => ({ then: (done: () => void) => done() }) as Promise<void>; // synchronously
    let stepping = false;
    stage.puppet.onStep = (input) => {
      expect(stepping).toBe(false);
      stepping = true;
      if (input.type === 'command') stage.driver.input({ type: 'wake' });
      stepping = false;
    };
    stage.command({ writes: ['record'], messages: [message('after it', 1)] });
    await stage.rest();
    expect(stage.puppet.steps.map(({ type }) => type)).toEqual(['command', 'wake', 'stored']);
    expect(stage.left).toEqual(['store record', 'after it to b']);
  });
});

describe('Driver write dependencies', () => {
  it('holds an effect until its write is durable, and releases independent effects at once', async () => {
    const stage = new Stage();
    stage.command({
      writes: ['one', 'two'],
      messages: [message('waits', 2), message('goes')],
      outputs: [output('also waits', 1), output('also goes')],
    });
    await stage.rest();
    expect(stage.left).toEqual(['store one two', 'goes to b', 'also goes']);
    stage.disk[0]!.done();
    await stage.rest();
    expect(stage.left.slice(3)).toEqual(['waits to b', 'also waits']);
  });

  it("holds effects that depend on an earlier turn's write, even if their turn writes nothing", async () => {
    const stage = new Stage();
    stage.command({ writes: ['w'] });
    await stage.rest();
    stage.command({ messages: [message('m', 1)], outputs: [output('o', 1)] });
    await stage.rest();
    expect(stage.left).toEqual(['store w']);
    stage.disk[0]!.done();
    await stage.rest();
    expect(stage.left).toEqual(['store w', 'm to b', 'o']);
  });

  it('releases effects in order, each after the write it depends on', async () => {
    const stage = new Stage();
    stage.command({ writes: ['one'], messages: [message('m1', 1)] });
    await stage.rest();
    stage.command({
      writes: ['two'],
      messages: [message('m2', 2), message('m1 again', 1)],
      outputs: [output('o2', 2)],
    });
    await stage.rest();
    expect(stage.left).toEqual(['store one', 'store two']);
    stage.disk[0]!.done();
    await stage.rest();
    expect(stage.left.slice(2)).toEqual(['m1 to b', 'm1 again to b']);
    stage.disk[1]!.done();
    await stage.rest();
    expect(stage.left.slice(4)).toEqual(['m2 to b', 'o2']);
  });

  it('holds an effect until all earlier writes are durable, even if they finish out of order', async () => {
    const stage = new Stage();
    for (const n of [1, 2, 3]) {
      stage.command({ writes: [`w${n}`], messages: [message(`m${n}`, n)] });
      await stage.rest();
    }
    const sent: string[][] = [];
    for (const at of [2, 0, 1]) {
      stage.disk[at]!.done();
      await stage.rest();
      sent.push(stage.left.splice(3));
    }
    expect(sent).toEqual([[], ['m1 to b'], ['m2 to b', 'm3 to b']]);
    expect(stage.puppet.steps.flatMap(({ upTo }) => upTo ?? [])).toEqual([1, 3]);
  });

  it('releases held effects before the machine receives `stored`', async () => {
    const stage = new Stage();
    stage.command({ writes: ['one'], messages: [message('m1', 1)] });
    await stage.rest();
    stage.puppet.onStep = (input) => stage.left.push(`step ${input.type}`);
    stage.disk[0]!.done();
    await stage.rest();
    expect(stage.left.slice(1)).toEqual(['m1 to b', 'step stored']);
  });

  it('releases an effect immediately if its write is already durable', async () => {
    const stage = new Stage();
    stage.command({ writes: ['one'] });
    await stage.rest();
    stage.disk[0]!.done();
    await stage.rest();
    stage.command({ messages: [message('m1', 1)] });
    await stage.rest();
    expect(stage.left).toEqual(['store one', 'm1 to b']);
  });

  it('submits new writes without waiting for earlier writes', async () => {
    const stage = new Stage();
    for (const record of ['one', 'two', 'three']) {
      stage.command({ writes: [record] });
      await stage.rest();
    }
    expect(stage.disk.map(({ writes }) => writes)).toEqual([['one'], ['two'], ['three']]);
  });

  it('releases the effects that depend only on the durable prefix of a batch', async () => {
    const stage = new Stage();
    let tell = (_count: number): void => {};
    stage.store = (_, stored) => {
      tell = stored;
      return new Promise(() => {});
    };
    stage.command({ writes: ['0'] });
    await stage.rest();
    tell(1);
    stage.command({ writes: ['1', '2', '3'], messages: [message('early', 3), message('late', 4)] });
    await stage.rest();
    tell(2);
    await stage.rest();
    expect(stage.left).toEqual(['store 0', 'store 1 2 3', 'early to b']);
    expect(stage.puppet.steps.flatMap(({ upTo }) => upTo ?? [])).toEqual([1, 3]);
  });

  it('ignores a stale progress report for writes that are already durable', async () => {
    const stage = new Stage();
    let answer = (_: number): void => {};
    stage.store = (_, stored) => ((answer = stored), Promise.resolve());
    stage.command({ writes: ['1', '2'] });
    await stage.rest();
    answer(1);
    stage.command({ messages: [message('after both', 2)] });
    await stage.rest();
    expect(stage.left).toContain('after both to b');
  });

  it('numbers writes consecutively across turns', async () => {
    const stage = new Stage();
    stage.command({ writes: ['1', '2'] });
    await stage.rest();
    stage.command({ writes: ['3'] });
    await stage.rest();
    stage.disk.forEach(({ done }) => done());
    await stage.rest();
    expect(stage.puppet.steps.flatMap(({ upTo }) => upTo ?? [])).toEqual([2, 3]);
  });
});

it("measures `diskSilentMs` from the disk's last progress, even as more writes arrive", async () => {
  const stage = new Stage();
  const silentAfter = async (ms: number): Promise<number> => {
    await stage.rest();
    await stage.clock.run(ms);
    return stage.driver.diskSilentMs;
  };
  expect(await silentAfter(1000)).toBe(0);
  stage.command({ writes: ['first'] });
  expect(await silentAfter(30)).toBe(30);
  stage.command({ writes: ['second'] });
  expect(await silentAfter(40)).toBe(70);
  stage.disk[0]!.done();
  expect(await silentAfter(5)).toBe(5);
  stage.disk[1]!.done();
  expect(await silentAfter(500)).toBe(0);
  stage.command({ writes: ['third'] });
  expect(await silentAfter(7)).toBe(7);
});

describe('Driver failure', () => {
  const failures: readonly [string, (stage: Stage, error: Error) => Promise<void> | void][] = [
    [
      'because a write did',
      async (stage, error) => {
        stage.command({ writes: ['one'] });
        await stage.rest();
        stage.disk.at(-1)!.fail(error);
      },
    ],
    [
      'because the journal threw',
      (stage, error) => {
        stage.store = () => {
          throw error;
        };
        stage.command({ writes: ['one'] });
      },
    ],
    [
      'because the machine threw',
      (stage, error) => {
        stage.puppet.onStep = () => {
          throw error;
        };
        stage.command({});
      },
    ],
    [
      'because an output could not be delivered',
      (stage, error) => {
        stage.onDeliver = () => {
          throw error;
        };
        stage.command({ outputs: [output('bad')] });
      },
    ],
    [
      'because a message could not be sent',
      (stage, error) => {
        stage.onSend = () => {
          throw error;
        };
        stage.command({ messages: [message('bad')] });
      },
    ],
    [
      'because an output that waited could not be delivered',
      async (stage, error) => {
        stage.onDeliver = () => {
          throw error;
        };
        stage.command({ writes: ['one'], outputs: [output('bad', stage.disk.length + 1)] });
        await stage.rest();
        stage.disk.at(-1)!.done();
      },
    ],
  ];

  it.each(failures)('reports once and releases no more effects after failing %s', async (_, fail) => {
    const stage = new Stage();
    const error = new Error('broken');
    stage.puppet.wakeAt = 100;
    await fail(stage, error);
    await stage.rest();
    expect(stage.failures).toEqual([error]);
    const left = stage.left.length;
    stage.command({ messages: [message('late')], outputs: [output('late')], writes: ['late'] });
    await stage.clock.run(1000);
    stage.disk.forEach((write) => write.fail(new Error('again')));
    await stage.rest();
    expect(stage.left).toHaveLength(left);
    expect(stage.failures).toEqual([error]);
    expect(stage.counting.armed).toBe(0);
  });

  it('never releases effects that depend on a failed write', async () => {
    const stage = new Stage();
    stage.command({ writes: ['one'], messages: [message('vote', 1)], outputs: [output('decision', 1)] });
    await stage.rest();
    stage.command({ writes: ['two'] });
    await stage.rest();
    stage.disk[0]!.fail(new Error('disk'));
    stage.disk[1]!.done();
    await stage.rest();
    expect(stage.left).toEqual(['store one', 'store two']);
  });
});

describe('Driver.close', () => {
  it('ignores later inputs, timers and write completions', async () => {
    const stage = new Stage();
    stage.puppet.wakeAt = 50;
    stage.command({ writes: ['one'], messages: [message('waits', 1)] });
    await stage.rest();
    stage.driver.close();
    stage.disk[0]!.done();
    stage.command({ outputs: [output('late')] });
    await stage.clock.run(1000);
    expect(stage.left).toEqual(['store one']);
    expect(stage.puppet.steps.map(({ type }) => type)).toEqual(['command']);
  });

  it('drops inputs queued earlier in the same turn', async () => {
    const stage = new Stage();
    stage.command({ outputs: [output('late')] });
    stage.driver.close();
    await stage.rest();
    expect(stage.left).toEqual([]);
  });

  it('skips the remaining outputs when called from `deliver`', async () => {
    const stage = new Stage();
    stage.onDeliver = () => stage.driver.close();
    stage.command({ outputs: [output('close'), output('late')] });
    await stage.rest();
    expect(stage.left).toEqual(['close']);
  });

  it('skips the remaining held effects when called from `send`', async () => {
    const stage = new Stage();
    stage.onSend = () => stage.driver.close();
    stage.command({
      writes: ['one'],
      messages: [message('close', 1), message('late', 1)],
      outputs: [output('late', 1)],
    });
    await stage.rest();
    stage.disk[0]!.done();
    await stage.rest();
    expect(stage.left).toEqual(['store one', 'close to b']);
  });

  it('cancels the wake-up timer', async () => {
    const stage = new Stage();
    stage.puppet.wakeAt = 50;
    stage.driver.start();
    await stage.rest();
    expect(stage.counting.armed).toBe(1);
    stage.driver.close();
    expect(stage.counting.armed).toBe(0);
  });

  it('arms no timer when called during a turn', async () => {
    const stage = new Stage();
    stage.puppet.wakeAt = 50;
    stage.onDeliver = () => stage.driver.close();
    stage.command({ outputs: [output('close')] });
    await stage.rest();
    expect(stage.counting.armed).toBe(0);
  });

  it('is idempotent', () => {
    const stage = new Stage();
    stage.driver.close();
    stage.driver.close();
    expect(stage.failures).toEqual([]);
  });
});

describe('Driver wake-up timer', () => {
  it('wakes the machine at `wakeAt`', async () => {
    const stage = new Stage();
    stage.puppet.wakeAt = 50;
    stage.driver.start();
    await stage.rest();
    stage.puppet.wakeAt = 80;
    stage.puppet.onStep = () => (stage.puppet.wakeAt = Infinity);
    await stage.clock.run(79);
    expect(stage.puppet.steps).toHaveLength(1);
    await stage.clock.run(1);
    expect(stage.puppet.steps).toEqual([
      { type: 'wake', at: 0 },
      { type: 'wake', at: 80 },
    ]);
  });

  it('keeps a single timer armed however often the deadline changes', async () => {
    const stage = new Stage();
    for (let i = 0; i < 100; i++) {
      stage.puppet.wakeAt = 50 + ((i * 37) % 100);
      stage.command({});
      await stage.rest();
      expect(stage.counting.armed).toBe(1);
    }
  });

  it('does not re-arm when the deadline is postponed, as on every heartbeat', async () => {
    const stage = new Stage();
    for (let i = 0; i < 100; i++) {
      stage.puppet.wakeAt = 50 + i;
      stage.command({});
      await stage.rest();
    }
    expect(stage.counting.total).toBe(1);
  });

  it('re-arms without waking the machine when it fires before a postponed deadline', async () => {
    const stage = new Stage();
    stage.puppet.wakeAt = 50;
    stage.driver.start();
    await stage.rest();
    stage.puppet.wakeAt = 120;
    await stage.clock.run(60);
    expect(stage.puppet.steps).toHaveLength(1);
    expect(stage.counting.armed).toBe(1);
    stage.puppet.onStep = () => (stage.puppet.wakeAt = Infinity);
    await stage.clock.run(60);
    expect(stage.puppet.steps.at(-1)).toEqual({ type: 'wake', at: 120 });
  });

  it('re-arms when the deadline moves earlier', async () => {
    const stage = new Stage();
    stage.puppet.wakeAt = 100;
    stage.driver.start();
    await stage.rest();
    stage.puppet.wakeAt = 20;
    stage.command({});
    await stage.rest();
    stage.puppet.onStep = () => (stage.puppet.wakeAt = Infinity);
    await stage.clock.run(20);
    expect(stage.puppet.steps.at(-1)).toEqual({ type: 'wake', at: 20 });
    expect(stage.counting.armed).toBe(0);
  });

  it('is not armed when `wakeAt` is Infinity', async () => {
    const stage = new Stage();
    stage.driver.start();
    await stage.rest();
    expect(stage.counting.total).toBe(0);
  });

  it('fires immediately if the deadline has already passed', async () => {
    const stage = new Stage();
    stage.clock.advance(100);
    stage.puppet.wakeAt = 40;
    stage.driver.start();
    stage.puppet.onStep = ({ type }) => {
      if (type === 'wake' && stage.puppet.steps.length > 1) stage.puppet.wakeAt = Infinity;
    };
    await stage.rest();
    await stage.rest();
    expect(stage.puppet.steps).toEqual([
      { type: 'wake', at: 100 },
      { type: 'wake', at: 100 },
    ]);
  });
});

describe('Driver with a clock that implements soon()', () => {
  const hello = { type: 'message', from: 'b', message: 'hello' } as const;

  /** Creates a harness whose event loop the test advances with `turnLoop`. */
  function withLoop(): { stage: Stage; turnLoop: () => void } {
    const waiting: (() => void)[] = [];
    const clock = Object.assign(new VirtualClock(), { soon: (callback: () => void) => void waiting.push(callback) });
    return { stage: new Stage(clock), turnLoop: () => waiting.splice(0).forEach((callback) => callback()) };
  }

  it('batches messages that arrive in the same event loop turn', async () => {
    const { stage, turnLoop } = withLoop();
    stage.driver.input(hello);
    await stage.rest(); // a microtask would have run by now
    stage.driver.input(hello);
    await stage.rest();
    expect(stage.puppet.steps).toEqual([]);
    turnLoop();
    expect([stage.puppet.steps.length, stage.puppet.takes]).toEqual([2, 1]);
  });
});

it('holds 65536 messages while the disk hangs, drops more and counts them', async () => {
  const stage = new Stage();
  const messages = Array.from({ length: 65_540 }, (_, i) => message(`${i}`, 1));
  stage.command({ writes: ['record'], messages });
  await stage.rest();
  expect(stage.driver.droppedMessages).toBe(4);
  stage.disk[0]!.done();
  await stage.rest();
  expect(stage.left.slice(1)).toHaveLength(65_536);
  expect(stage.left.at(-1)).toBe('65535 to b');
});

it('fails once if an output that follows a write throws, and the write fails too', async () => {
  const stage = new Stage();
  const error = new Error('not applied');
  stage.onDeliver = () => {
    throw error;
  };
  stage.command({ writes: ['record'], outputs: [output('first'), output('second')] });
  await stage.rest();
  stage.disk[0]!.fail(new Error('no room'));
  await stage.rest();
  expect(stage.failures).toEqual([error]);
  expect(stage.left).toEqual(['store record', 'first']);
});

it('processes an input that arrives during a step that produces no effects', async () => {
  const stage = new Stage();
  stage.puppet.onStep = ({ type }) => {
    if (type === 'wake') stage.command({ outputs: [output('late')] });
  };
  stage.driver.start();
  await stage.rest();
  expect(stage.left).toEqual(['late']);
});
