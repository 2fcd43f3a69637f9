import { describe, expect, it } from 'vitest';
import {
  BaseMachine,
  NOTHING,
  systemClock,
  type Clock,
  type Effects,
  type Input,
  type Machine,
} from '../../../src/entries/core.ts';
import { Driver } from '../../../src/entries/host.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { CountingClock } from './counting-clock.ts';

type TestEffects = Effects<string, string, string>;

/** A machine controlled by the test: each command holds the effects that the next `take` returns. */
class ScriptedMachine implements Machine<string, Partial<TestEffects>, string, string, null> {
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
class Harness {
  readonly puppet = new ScriptedMachine();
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
  settle(): Promise<void> {
    return this.clock.run(0);
  }
}

const message = (text: string, after = 0): TestEffects['messages'][number] => ({ to: 'b', message: text, after });
const output = (text: string, after = 0): TestEffects['outputs'][number] => ({ output: text, after });

describe('Driver turns', () => {
  it('steps all inputs of one event loop turn before collecting effects', async () => {
    const harness = new Harness();
    harness.command({ outputs: [output('1')] });
    harness.command({ outputs: [output('2')] });
    harness.driver.input({ type: 'message', from: 'b', message: 'hello' });
    expect(harness.puppet.steps).toEqual([]);
    await harness.settle();
    expect(harness.puppet.steps.map(({ type }) => type)).toEqual(['command', 'command', 'message']);
    expect(harness.puppet.takes).toBe(2); // one take returns the effects, and one returns NOTHING
    expect(harness.left).toEqual(['1', '2']);
  });

  it('calls take() until it returns NOTHING', async () => {
    const harness = new Harness();
    let more = 3;
    const take = harness.puppet.take.bind(harness.puppet);
    harness.puppet.take = () => (more-- > 0 ? { ...NOTHING, outputs: [output(`take ${more}`)] } : take());
    harness.driver.input({ type: 'wake' });
    await harness.settle();
    expect(harness.left).toEqual(['take 2', 'take 1', 'take 0']);
  });

  it('starts writes first, then sends messages, then delivers outputs', async () => {
    const harness = new Harness();
    harness.command({ outputs: [output('decision')], messages: [message('hello')], writes: ['record'] });
    await harness.settle();
    expect(harness.left).toEqual(['store record', 'hello to b', 'decision']);
  });

  it('starts a write before delivering outputs, even if the journal defers the write by a microtask', async () => {
    const harness = new Harness();
    harness.store = () =>
      new Promise(() => {
        queueMicrotask(() => {
          harness.left.push('the disk begins');
          harness.command({ outputs: [output('later')] });
        });
      });
    harness.command({ outputs: [output('first'), output('durable', 1), output('second')], writes: ['record'] });
    await harness.settle();
    expect(harness.left).toEqual(['store record', 'the disk begins', 'first', 'second', 'later']);
  });

  it('passes the current time to the machine', async () => {
    const harness = new Harness();
    harness.clock.advance(42);
    harness.driver.input({ type: 'wake' });
    await harness.settle();
    expect(harness.puppet.steps).toEqual([{ type: 'wake', at: 42 }]);
  });

  it('defers an input submitted during delivery instead of re-entering the machine', async () => {
    const harness = new Harness();
    let depth = 0;
    harness.puppet.onStep = () => {
      expect(++depth).toBe(1);
      depth--;
    };
    harness.onDeliver = (text) => {
      depth++;
      if (text === 'ask') harness.command({ outputs: [output('answered')] });
      depth--;
    };
    harness.command({ outputs: [output('ask'), output('other')] });
    await harness.settle();
    expect(harness.left).toEqual(['ask', 'other', 'answered']);
  });

  it('does not re-enter the machine when the journal completes synchronously', async () => {
    const harness = new Harness();
    harness.store = () => ({ then: (done: () => void) => done() }) as Promise<void>; // synchronously
    let stepping = false;
    harness.puppet.onStep = (input) => {
      expect(stepping).toBe(false);
      stepping = true;
      if (input.type === 'command') harness.driver.input({ type: 'wake' });
      stepping = false;
    };
    harness.command({ writes: ['record'], messages: [message('after it', 1)] });
    await harness.settle();
    expect(harness.puppet.steps.map(({ type }) => type)).toEqual(['command', 'wake', 'stored']);
    expect(harness.left).toEqual(['store record', 'after it to b']);
  });
});

describe('Driver write dependencies', () => {
  it('holds an effect until its write is durable, and releases independent effects at once', async () => {
    const harness = new Harness();
    harness.command({
      writes: ['one', 'two'],
      messages: [message('waits', 2), message('goes')],
      outputs: [output('also waits', 1), output('also goes')],
    });
    await harness.settle();
    expect(harness.left).toEqual(['store one two', 'goes to b', 'also goes']);
    harness.disk[0]!.done();
    await harness.settle();
    expect(harness.left.slice(3)).toEqual(['waits to b', 'also waits']);
  });

  it('delays effects until a write from an earlier turn is durable', async () => {
    const harness = new Harness();
    harness.command({ writes: ['w'] });
    await harness.settle();
    harness.command({ messages: [message('m', 1)], outputs: [output('o', 1)] });
    await harness.settle();
    expect(harness.left).toEqual(['store w']);
    harness.disk[0]!.done();
    await harness.settle();
    expect(harness.left).toEqual(['store w', 'm to b', 'o']);
  });

  it('releases effects in order, each after the write it depends on', async () => {
    const harness = new Harness();
    harness.command({ writes: ['one'], messages: [message('m1', 1)] });
    await harness.settle();
    harness.command({
      writes: ['two'],
      messages: [message('m2', 2), message('m1 again', 1)],
      outputs: [output('o2', 2)],
    });
    await harness.settle();
    expect(harness.left).toEqual(['store one', 'store two']);
    harness.disk[0]!.done();
    await harness.settle();
    expect(harness.left.slice(2)).toEqual(['m1 to b', 'm1 again to b']);
    harness.disk[1]!.done();
    await harness.settle();
    expect(harness.left.slice(4)).toEqual(['m2 to b', 'o2']);
  });

  it('holds an effect until all earlier writes are durable, even if they finish out of order', async () => {
    const harness = new Harness();
    for (const n of [1, 2, 3]) {
      harness.command({ writes: [`w${n}`], messages: [message(`m${n}`, n)] });
      await harness.settle();
    }
    const sent: string[][] = [];
    for (const at of [2, 0, 1]) {
      harness.disk[at]!.done();
      await harness.settle();
      sent.push(harness.left.splice(3));
    }
    expect(sent).toEqual([[], ['m1 to b'], ['m2 to b', 'm3 to b']]);
    expect(harness.puppet.steps.flatMap(({ upTo }) => upTo ?? [])).toEqual([1, 3]);
  });

  it('releases held effects before the machine receives `stored`', async () => {
    const harness = new Harness();
    harness.command({ writes: ['one'], messages: [message('m1', 1)] });
    await harness.settle();
    harness.puppet.onStep = (input) => harness.left.push(`step ${input.type}`);
    harness.disk[0]!.done();
    await harness.settle();
    expect(harness.left.slice(1)).toEqual(['m1 to b', 'step stored']);
  });

  it('releases an effect immediately if its write is already durable', async () => {
    const harness = new Harness();
    harness.command({ writes: ['one'] });
    await harness.settle();
    harness.disk[0]!.done();
    await harness.settle();
    harness.command({ messages: [message('m1', 1)] });
    await harness.settle();
    expect(harness.left).toEqual(['store one', 'm1 to b']);
  });

  it('submits new writes without waiting for earlier writes', async () => {
    const harness = new Harness();
    for (const record of ['one', 'two', 'three']) {
      harness.command({ writes: [record] });
      await harness.settle();
    }
    expect(harness.disk.map(({ writes }) => writes)).toEqual([['one'], ['two'], ['three']]);
  });

  it('releases the effects that depend only on the durable prefix of a batch', async () => {
    const harness = new Harness();
    let tell = (_count: number): void => {};
    harness.store = (_, stored) => {
      tell = stored;
      return new Promise(() => {});
    };
    harness.command({ writes: ['0'] });
    await harness.settle();
    tell(1);
    harness.command({ writes: ['1', '2', '3'], messages: [message('early', 3), message('late', 4)] });
    await harness.settle();
    tell(2);
    await harness.settle();
    expect(harness.left).toEqual(['store 0', 'store 1 2 3', 'early to b']);
    expect(harness.puppet.steps.flatMap(({ upTo }) => upTo ?? [])).toEqual([1, 3]);
  });

  it('ignores a stale progress report for writes that are already durable', async () => {
    const harness = new Harness();
    let answer = (_: number): void => {};
    harness.store = (_, stored) => ((answer = stored), Promise.resolve());
    harness.command({ writes: ['1', '2'] });
    await harness.settle();
    answer(1);
    harness.command({ messages: [message('after both', 2)] });
    await harness.settle();
    expect(harness.left).toContain('after both to b');
  });

  it('numbers writes consecutively across turns', async () => {
    const harness = new Harness();
    harness.command({ writes: ['1', '2'] });
    await harness.settle();
    harness.command({ writes: ['3'] });
    await harness.settle();
    harness.disk.forEach(({ done }) => done());
    await harness.settle();
    expect(harness.puppet.steps.flatMap(({ upTo }) => upTo ?? [])).toEqual([2, 3]);
  });
});

it("`Driver` measures `diskSilentMs` from the disk's last progress, not from the latest write", async () => {
  const harness = new Harness();
  const silentAfter = async (ms: number): Promise<number> => {
    await harness.settle();
    await harness.clock.run(ms);
    return harness.driver.diskSilentMs;
  };
  expect(await silentAfter(1000)).toBe(0);
  harness.command({ writes: ['first'] });
  expect(await silentAfter(30)).toBe(30);
  harness.command({ writes: ['second'] });
  expect(await silentAfter(40)).toBe(70);
  harness.disk[0]!.done();
  expect(await silentAfter(5)).toBe(5);
  harness.disk[1]!.done();
  expect(await silentAfter(500)).toBe(0);
  harness.command({ writes: ['third'] });
  expect(await silentAfter(7)).toBe(7);
});

describe('Driver failure', () => {
  const failures: readonly [string, (harness: Harness, error: Error) => Promise<void> | void][] = [
    [
      'because a write failed',
      async (harness, error) => {
        harness.command({ writes: ['one'] });
        await harness.settle();
        harness.disk.at(-1)!.fail(error);
      },
    ],
    [
      'because the journal threw',
      (harness, error) => {
        harness.store = () => {
          throw error;
        };
        harness.command({ writes: ['one'] });
      },
    ],
    [
      'because the machine threw',
      (harness, error) => {
        harness.puppet.onStep = () => {
          throw error;
        };
        harness.command({});
      },
    ],
    [
      'because an output could not be delivered',
      (harness, error) => {
        harness.onDeliver = () => {
          throw error;
        };
        harness.command({ outputs: [output('bad')] });
      },
    ],
    [
      'because a message could not be sent',
      (harness, error) => {
        harness.onSend = () => {
          throw error;
        };
        harness.command({ messages: [message('bad')] });
      },
    ],
    [
      'because a deferred output could not be delivered',
      async (harness, error) => {
        harness.onDeliver = () => {
          throw error;
        };
        harness.command({ writes: ['one'], outputs: [output('bad', harness.disk.length + 1)] });
        await harness.settle();
        harness.disk.at(-1)!.done();
      },
    ],
  ];

  it.each(failures)('reports once and releases no more effects after failing %s', async (_, fail) => {
    const harness = new Harness();
    const error = new Error('broken');
    harness.puppet.wakeAt = 100;
    await fail(harness, error);
    await harness.settle();
    expect(harness.failures).toEqual([error]);
    const left = harness.left.length;
    harness.command({ messages: [message('late')], outputs: [output('late')], writes: ['late'] });
    await harness.clock.run(1000);
    harness.disk.forEach((write) => write.fail(new Error('again')));
    await harness.settle();
    expect(harness.left).toHaveLength(left);
    expect(harness.failures).toEqual([error]);
    expect(harness.counting.armed).toBe(0);
  });

  it('never releases effects that depend on a failed write', async () => {
    const harness = new Harness();
    harness.command({ writes: ['one'], messages: [message('vote', 1)], outputs: [output('decision', 1)] });
    await harness.settle();
    harness.command({ writes: ['two'] });
    await harness.settle();
    harness.disk[0]!.fail(new Error('disk'));
    harness.disk[1]!.done();
    await harness.settle();
    expect(harness.left).toEqual(['store one', 'store two']);
  });
});

describe('Driver.close', () => {
  it('ignores later inputs, timers and write completions', async () => {
    const harness = new Harness();
    harness.puppet.wakeAt = 50;
    harness.command({ writes: ['one'], messages: [message('waits', 1)] });
    await harness.settle();
    harness.driver.close();
    harness.disk[0]!.done();
    harness.command({ outputs: [output('late')] });
    await harness.clock.run(1000);
    expect(harness.left).toEqual(['store one']);
    expect(harness.puppet.steps.map(({ type }) => type)).toEqual(['command']);
  });

  it('drops inputs queued earlier in the same turn', async () => {
    const harness = new Harness();
    harness.command({ outputs: [output('late')] });
    harness.driver.close();
    await harness.settle();
    expect(harness.left).toEqual([]);
  });

  it('skips the remaining outputs when called from `deliver`', async () => {
    const harness = new Harness();
    harness.onDeliver = () => harness.driver.close();
    harness.command({ outputs: [output('close'), output('late')] });
    await harness.settle();
    expect(harness.left).toEqual(['close']);
  });

  it('skips the remaining held effects when called from `send`', async () => {
    const harness = new Harness();
    harness.onSend = () => harness.driver.close();
    harness.command({
      writes: ['one'],
      messages: [message('close', 1), message('late', 1)],
      outputs: [output('late', 1)],
    });
    await harness.settle();
    harness.disk[0]!.done();
    await harness.settle();
    expect(harness.left).toEqual(['store one', 'close to b']);
  });

  it('cancels the wake-up timer', async () => {
    const harness = new Harness();
    harness.puppet.wakeAt = 50;
    harness.driver.start();
    await harness.settle();
    expect(harness.counting.armed).toBe(1);
    harness.driver.close();
    expect(harness.counting.armed).toBe(0);
  });

  it('arms no timer when called during a turn', async () => {
    const harness = new Harness();
    harness.puppet.wakeAt = 50;
    harness.onDeliver = () => harness.driver.close();
    harness.command({ outputs: [output('close')] });
    await harness.settle();
    expect(harness.counting.armed).toBe(0);
  });

  it('is idempotent', () => {
    const harness = new Harness();
    harness.driver.close();
    harness.driver.close();
    expect(harness.failures).toEqual([]);
  });
});

describe('Driver wake-up timer', () => {
  it('wakes the machine at `wakeAt`', async () => {
    const harness = new Harness();
    harness.puppet.wakeAt = 50;
    harness.driver.start();
    await harness.settle();
    harness.puppet.wakeAt = 80;
    harness.puppet.onStep = () => (harness.puppet.wakeAt = Infinity);
    await harness.clock.run(79);
    expect(harness.puppet.steps).toHaveLength(1);
    await harness.clock.run(1);
    expect(harness.puppet.steps).toEqual([
      { type: 'wake', at: 0 },
      { type: 'wake', at: 80 },
    ]);
  });

  it('keeps a single timer armed however often the deadline changes', async () => {
    const harness = new Harness();
    for (let i = 0; i < 100; i++) {
      harness.puppet.wakeAt = 50 + ((i * 37) % 100);
      harness.command({});
      await harness.settle();
      expect(harness.counting.armed).toBe(1);
    }
  });

  it('does not re-arm when the deadline is postponed, as on every heartbeat', async () => {
    const harness = new Harness();
    for (let i = 0; i < 100; i++) {
      harness.puppet.wakeAt = 50 + i;
      harness.command({});
      await harness.settle();
    }
    expect(harness.counting.total).toBe(1);
  });

  it('does not wake the machine at the old deadline after `wakeAt` is postponed', async () => {
    const harness = new Harness();
    harness.puppet.wakeAt = 50;
    harness.driver.start();
    await harness.settle();
    harness.puppet.wakeAt = 120;
    await harness.clock.run(60);
    expect(harness.puppet.steps).toHaveLength(1);
    expect(harness.counting.armed).toBe(1);
    harness.puppet.onStep = () => (harness.puppet.wakeAt = Infinity);
    await harness.clock.run(60);
    expect(harness.puppet.steps.at(-1)).toEqual({ type: 'wake', at: 120 });
  });

  it('re-arms when the deadline moves earlier', async () => {
    const harness = new Harness();
    harness.puppet.wakeAt = 100;
    harness.driver.start();
    await harness.settle();
    harness.puppet.wakeAt = 20;
    harness.command({});
    await harness.settle();
    harness.puppet.onStep = () => (harness.puppet.wakeAt = Infinity);
    await harness.clock.run(20);
    expect(harness.puppet.steps.at(-1)).toEqual({ type: 'wake', at: 20 });
    expect(harness.counting.armed).toBe(0);
  });

  it('is not armed when `wakeAt` is Infinity', async () => {
    const harness = new Harness();
    harness.driver.start();
    await harness.settle();
    expect(harness.counting.total).toBe(0);
  });

  it('fires immediately if the deadline has already passed', async () => {
    const harness = new Harness();
    harness.clock.advance(100);
    harness.puppet.wakeAt = 40;
    harness.driver.start();
    harness.puppet.onStep = ({ type }) => {
      if (type === 'wake' && harness.puppet.steps.length > 1) harness.puppet.wakeAt = Infinity;
    };
    await harness.settle();
    await harness.settle();
    expect(harness.puppet.steps).toEqual([
      { type: 'wake', at: 100 },
      { type: 'wake', at: 100 },
    ]);
  });
});

describe('Driver with a clock that implements soon()', () => {
  const hello = { type: 'message', from: 'b', message: 'hello' } as const;

  /** Creates a harness whose event loop the test advances with `turnLoop`. */
  function withLoop(): { stage: Harness; turnLoop: () => void } {
    const waiting: (() => void)[] = [];
    const clock = Object.assign(new VirtualClock(), { soon: (callback: () => void) => void waiting.push(callback) });
    return { stage: new Harness(clock), turnLoop: () => waiting.splice(0).forEach((callback) => callback()) };
  }

  it('batches messages that arrive in the same event loop turn', async () => {
    const { stage: harness, turnLoop } = withLoop();
    harness.driver.input(hello);
    await harness.settle(); // a microtask would have run by now
    harness.driver.input(hello);
    await harness.settle();
    expect(harness.puppet.steps).toEqual([]);
    turnLoop();
    expect([harness.puppet.steps.length, harness.puppet.takes]).toEqual([2, 1]);
  });
});

it('`Driver` buffers up to 65,536 messages while the disk hangs, and counts the rest as dropped', async () => {
  const harness = new Harness();
  const messages = Array.from({ length: 65_540 }, (_, i) => message(`${i}`, 1));
  harness.command({ writes: ['record'], messages });
  await harness.settle();
  expect(harness.driver.droppedMessages).toBe(4);
  harness.disk[0]!.done();
  await harness.settle();
  expect(harness.left.slice(1)).toHaveLength(65_536);
  expect(harness.left.at(-1)).toBe('65535 to b');
});

it('`Driver` reports only the first failure when `deliver` throws and a pending write then fails', async () => {
  const harness = new Harness();
  const error = new Error('not applied');
  harness.onDeliver = () => {
    throw error;
  };
  harness.command({ writes: ['record'], outputs: [output('first'), output('second')] });
  await harness.settle();
  harness.disk[0]!.fail(new Error('no room'));
  await harness.settle();
  expect(harness.failures).toEqual([error]);
  expect(harness.left).toEqual(['store record', 'first']);
});

it('`Driver` processes an input that arrives during a step that produces no effects', async () => {
  const harness = new Harness();
  harness.puppet.onStep = ({ type }) => {
    if (type === 'wake') harness.command({ outputs: [output('late')] });
  };
  harness.driver.start();
  await harness.settle();
  expect(harness.left).toEqual(['late']);
});

it('drivers on the system clock all send before a transport flushes in a microtask', async () => {
  const harnesses = [new Harness(systemClock), new Harness(systemClock)];
  await new Promise<unknown>((resolve) => {
    for (const harness of harnesses) {
      harness.onSend = resolve;
      harness.driver.input({ type: 'command', command: { messages: [{ to: 'b', message: 'ping', after: 0 }] } });
    }
  });
  expect(harnesses.map(({ left }) => left)).toEqual([['ping to b'], ['ping to b']]);
});

it('releases the effects of a `BaseMachine` that was restored from a stored state, once its new write is durable', async () => {
  class Voter extends BaseMachine<string, string, string, object, object> {
    protected override onCommand(candidate: string): void {
      this.write({ ...this.state() });
      this.send(candidate, 'vote');
      this.output('voted');
    }
  }
  const clock = new VirtualClock();
  const seen: string[] = [];
  let finishWrite = (): void => {};
  const driver = new Driver({
    machine: new Voter({ writeCount: 7 }),
    clock,
    store: () => new Promise((resolve) => (finishWrite = resolve)),
    send: (_to, message) => void seen.push(message),
    deliver: (output) => void seen.push(output),
    failed: () => void seen.push('failed'),
  });
  driver.input({ type: 'command', command: 'b' });
  await clock.run(10);
  expect(seen).toEqual([]);
  finishWrite();
  await clock.run(10);
  expect(seen).toEqual(['vote', 'voted']);
});
