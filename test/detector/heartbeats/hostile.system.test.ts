import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  Bertier,
  ChenNfdE,
  ExponentialPhi,
  FixedTimeout,
  LogisticPhi,
  MissedChecks,
  NormalPhi,
  TwoWindow,
} from '../../../src/entries/detector.ts';
import {
  MAX_METADATA_CHARACTERS,
  MAX_METADATA_ENTRIES,
  parseMessage,
} from '../../../src/entries/detector/heartbeats.ts';
import { budget } from '../../support/budget.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { fuzzedMessage, runOf } from './any-message.ts';
import { MachineRun } from './machine-run.ts';

const RUN = runOf(2, 1);
const BEAT = { type: 'beat', run: RUN, sequence: 3, sentAt: 4.5, intervalMs: 1000 } as const;

describe('parsing untrusted heartbeat messages', () => {
  it('either rejects arbitrary input or returns a message within all limits', async () => {
    const check = (value: unknown): void => {
      const message = parseMessage(value);
      if (message === undefined) return;
      expect(parseMessage(structuredClone(message))).toEqual(message);
      if (!('run' in message)) return;
      expect(message.run.length).toBeLessThan(100);
      if (message.type === 'stopping') return;
      expect(message.sequence * message.intervalMs).toBeLessThan(2 ** 46);
      expect(message.intervalMs).toBeGreaterThanOrEqual(1);
      const entries = Object.entries(message.metadata ?? {});
      expect(entries.length).toBeLessThanOrEqual(MAX_METADATA_ENTRIES);
      expect(entries.flat().join('').length).toBeLessThanOrEqual(MAX_METADATA_CHARACTERS);
    };
    await fc.assert(fc.property(fc.oneof(fuzzedMessage, fc.anything()), check), { numRuns: budget(500, 3000) });
  });

  it.each([
    ['a fractional sequence number', { sequence: 0.5 }],
    ['a negative sequence number', { sequence: -1 }],
    ['an impossibly large sequence number', { sequence: 2 ** 53 - 1 }],
    ['a `sentAt` of NaN', { sentAt: NaN }],
    ['an interval that is too short', { intervalMs: 0.5 }],
    ['an interval that is too long', { intervalMs: 1e9 }],
    ['an empty `run`', { run: '' }],
    ['an overlong `run`', { run: '1'.repeat(1000) }],
    ['a non-numeric load', { load: '1' }],
    ['an infinite load', { load: Infinity }],
    ['metadata that is a list', { metadata: ['a'] }],
    ['numeric metadata values', { metadata: { a: 1 } }],
    ['metadata with too many entries', { metadata: Object.fromEntries(Array.from({ length: 33 }, (_, i) => [i, ''])) }],
    ['metadata that is too long', { metadata: { a: 'x'.repeat(512) } }],
    ['a class instance as metadata', { metadata: new (class Metadata {})() }],
  ])('rejects a message with %s', (_what, fields) => {
    expect(parseMessage({ ...BEAT, ...fields })).toBeUndefined();
  });

  it('accepts a message exactly at the limits', () => {
    const metadata = Object.fromEntries(
      Array.from({ length: 32 }, (_, i) => [`k${String(i).padStart(2, '0')}`, 'x'.repeat(13)]),
    );
    const most = { ...BEAT, load: -1.5, metadata, intervalMs: 86_400_000, sequence: 407_226 };
    expect(parseMessage(most)).toEqual(most);
    expect(parseMessage({ ...most, intervalMs: 1, sequence: 2 ** 45 })).toBeDefined();
    expect(parseMessage({ ...most, sequence: 407_227 })).toBeUndefined();
  });
});

const detectors = {
  FixedTimeout: (intervalMs: number) => new FixedTimeout({ timeoutMs: 5 * intervalMs }),
  MissedChecks: (intervalMs: number) => new MissedChecks({ intervalMs }),
  ChenNfdE: (intervalMs: number) => new ChenNfdE({ intervalMs }),
  Bertier: (intervalMs: number) => new Bertier({ intervalMs }),
  TwoWindow: (intervalMs: number) => new TwoWindow({ intervalMs }),
  LogisticPhi: (intervalMs: number) => new LogisticPhi({ intervalMs }),
  NormalPhi: (intervalMs: number) => new NormalPhi({ intervalMs }),
  ExponentialPhi: (intervalMs: number) => new ExponentialPhi({ intervalMs }),
};

describe.each(Object.keys(detectors) as (keyof typeof detectors)[])(
  'with %s, a peer that sends a bogus sequence number',
  (name) => {
    const watching = (): MachineRun => {
      const run = new MachineRun({ detector: (_peer, intervalMs) => detectors[name](intervalMs) });
      run.watch('b');
      return run;
    };

    it('stays trusted, and the implausible sequence number is ignored', () => {
      const run = watching();
      run.runWith(['b'], 30_000);
      for (const sequence of [2 ** 35, 200, 2 ** 30]) run.beat('b', { sequence });
      for (let sequence = 30; sequence < 60; sequence++) {
        run.run(1000);
        run.beat('b', { sequence });
      }
      expect(run.takeEvents()).toEqual(['trusted b']);
      expect(run.machine.counters()).toMatchObject({ early: 3, received: 60 });
      run.run(60_000);
      expect(run.takeEvents()).toEqual(['suspected b']);
    });

    it('is briefly suspected and then trusted again if its first sequence number was bogus', () => {
      const run = watching();
      run.beat('b', { sequence: 2 ** 35 });
      for (let sequence = 0; sequence < 60; sequence++) {
        run.run(1000);
        run.beat('b', { sequence });
      }
      expect(run.takeEvents()).toEqual(['trusted b', 'suspected b', 'trusted b']);
      expect(run.peer('b').lastSequence).toBe(59);
      run.run(60_000);
      expect(run.takeEvents()).toEqual(['suspected b']);
    });

    it('is trusted again within a minute after a plausible but wrong sequence number', () => {
      catchWarnings();
      const run = watching();
      run.runWith(['b'], 30_000);
      run.beat('b', { sequence: 85 });
      for (let sequence = 30; sequence < 120; sequence++) {
        run.run(1000);
        run.beat('b', { sequence });
        if (sequence === 89) expect(run.peer('b').condition).toBe('trusted');
      }
      expect(run.peer('b').lastSequence).toBe(119);
      run.run(120_000);
      expect(run.takeEvents().at(-1)).toBe('suspected b');
    });

    it('is suspected when it sends the largest valid sequence number and then goes silent', () => {
      const run = watching();
      run.runWith(['b'], 30_000);
      run.run(60_000);
      run.beat('b', { sequence: Math.floor(2 ** 45 / 1000) });
      expect(run.takeEvents()).toEqual(['trusted b', 'suspected b', 'trusted b']);
      run.run(60_000);
      expect(run.takeEvents()).toEqual(['suspected b']);
    });
  },
);

describe('a hostile peer', () => {
  it("cannot grow the monitor's state by flooding it with incarnations", () => {
    const run = new MachineRun();
    run.watch('b');
    for (let number = 0; number < 1000; number++) run.beat('b', { run: runOf(2, number), sequence: 0 });
    for (let number = 0; number < 100; number++) run.beat('b', { run: `no gpid ${number}`, sequence: 0 });
    expect(run.takeEvents().filter((what) => what === 'restarted b')).toHaveLength(999);
    expect(run.machine.counters().badRuns).toBe(100);
    expect(JSON.stringify(run.machine.state()).length).toBeLessThan(2000);
  });

  it('cannot lock out later incarnations by claiming the maximum start time', () => {
    const run = new MachineRun();
    run.watch('b');
    run.beat('b');
    run.beat('b', { run: `10.0.0.2:4100:${Number.MAX_SAFE_INTEGER}:1`, sequence: 0 });
    run.beat('b', { run: runOf(2, 3) });
    expect(run.takeEvents()).toEqual(['trusted b', 'restarted b']);
    run.run(6000);
    run.beat('b', { run: runOf(2, 3) });
    expect(run.takeEvents()).toEqual(['suspected b', 'restarted b', 'trusted b']);
  });

  it('is tracked by sequence number even if its `sentAt` jumps back and forth', () => {
    const run = new MachineRun();
    run.watch('b');
    for (const sentAt of [1e6, 5, -1e300, 1e300, 0, 7]) {
      run.run(1000);
      run.beat('b', { sentAt });
    }
    expect(run.takeEvents()).toEqual(['trusted b']);
    expect(run.peer('b')).toMatchObject({ lastSentAt: 7, lost: 0 });
  });

  it('cannot affect the status of other peers', async () => {
    const actions = fc.array(fc.tuple(fc.integer({ min: 0, max: 900 }), fuzzedMessage), { maxLength: 50 });
    const check = (hostile: readonly (readonly [number, unknown])[]): void => {
      const run = new MachineRun({ watchAll: true });
      run.watch('b');
      for (const [waitMs, value] of hostile) {
        run.run(waitMs);
        const message = parseMessage(value);
        if (message !== undefined) run.step({ type: 'message', from: 'x', message });
        run.run(1000 - waitMs);
        run.beat('b');
      }
      run.run(6000);
      const ofB = run.takeEvents().filter((what) => what.endsWith(' b'));
      expect(ofB).toEqual(hostile.length === 0 ? [] : ['trusted b', 'suspected b']);
    };
    await fc.assert(fc.property(actions, check), { numRuns: budget(30, 100) });
  });
});
