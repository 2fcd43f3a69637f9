import { describe, expect, it } from 'vitest';
import { Probes } from './probe.ts';

const texts = Array.from({ length: 1000 }, (_, i) => `${i}`);

describe('network conditions', () => {
  it('delivers every message once and in order without faults', () => {
    const probes = new Probes();
    probes.send('a', 'b', ...texts);
    probes.simulation.run(10);
    expect(probes.texts('b')).toEqual(texts);
    expect(probes.texts('c')).toEqual([]);
  });

  it('delivers messages within the `latencyMs` range', () => {
    const probes = new Probes({}, { latencyMs: [3, 8] });
    probes.send('a', 'b', ...texts);
    probes.simulation.run(100);
    const times = probes.times('b', 'message');
    expect(Math.min(...times)).toBeGreaterThanOrEqual(3);
    expect(Math.min(...times)).toBeLessThan(3.1);
    expect(Math.max(...times)).toBeLessThan(8);
    expect(Math.max(...times)).toBeGreaterThan(7.9);
  });

  it('drops the fraction of messages set by `loss`', () => {
    const probes = new Probes({}, { loss: 0.3 });
    probes.send('a', 'b', ...texts);
    probes.simulation.run(10);
    expect(probes.texts('b').length).toBeGreaterThan(650);
    expect(probes.texts('b').length).toBeLessThan(750);
  });

  it('`setConditions` takes effect mid-run and keeps the unspecified conditions', () => {
    const probes = new Probes({}, { latencyMs: [3, 3] });
    probes.simulation.setConditions({ loss: 1 });
    probes.send('a', 'b', 'lost');
    probes.simulation.run(10);
    probes.simulation.setConditions({ loss: 0 });
    probes.send('a', 'b', 'passes');
    probes.simulation.run(10);
    expect(probes.texts('b')).toEqual(['passes']);
    expect(probes.times('b', 'message')).toEqual([13]);
  });

  it('duplicates the fraction of messages set by `duplication`', () => {
    const probes = new Probes({}, { duplication: 0.2 });
    probes.send('a', 'b', ...texts);
    probes.simulation.run(10);
    expect(new Set(probes.texts('b')).size).toBe(1000);
    expect(probes.texts('b').length).toBeGreaterThan(1150);
    expect(probes.texts('b').length).toBeLessThan(1250);
  });

  it('delays the fraction of messages set by `delayed`', () => {
    const probes = new Probes({}, { delayed: 0.1, delayMs: [50, 60] });
    probes.send('a', 'b', ...texts);
    probes.simulation.run(40);
    const soon = probes.texts('b').length;
    probes.simulation.run(40);
    expect(probes.texts('b').length).toBe(1000);
    expect(soon).toBeGreaterThan(860);
    expect(soon).toBeLessThan(940);
  });
});

describe('cut links', () => {
  it('drops messages in the cut direction only, until the cut ends', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'cut', links: [['a', 'b']], ms: 10 });
    probes.send('a', 'b', 'lost');
    probes.send('b', 'a', 'passes');
    probes.simulation.run(10);
    probes.send('a', 'b', 'later');
    probes.simulation.run(10);
    expect([probes.texts('a'), probes.texts('b')]).toEqual([['passes'], ['later']]);
  });

  it('drops messages that were already in flight', () => {
    const probes = new Probes();
    probes.send('a', 'b', 'on its way');
    probes.simulation.run(0.5);
    probes.simulation.fault({ type: 'cut', links: [['a', 'b']], ms: 10 });
    probes.simulation.run(20);
    expect(probes.texts('b')).toEqual([]);
  });

  it('keeps a link cut until the last of several overlapping cuts ends', () => {
    const probes = new Probes();
    for (const ms of [10, 20]) probes.simulation.fault({ type: 'cut', links: [['a', 'b']], ms });
    probes.simulation.run(15);
    probes.send('a', 'b', 'lost');
    probes.simulation.run(10);
    probes.send('a', 'b', 'passes');
    probes.simulation.run(10);
    expect(probes.texts('b')).toEqual(['passes']);
  });

  it('`heal` ends a cut early', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'cut', links: [['a', 'b']], ms: 1000 });
    probes.simulation.heal();
    probes.send('a', 'b', 'passes');
    probes.simulation.run(20);
    expect(probes.texts('b')).toEqual(['passes']);
  });
});

describe('restoring links with `mend`', () => {
  const link = [['a', 'b']] as const;

  it('restores a link before its cuts expire', () => {
    const probes = new Probes();
    for (const ms of [1000, Infinity]) probes.simulation.fault({ type: 'cut', links: link, ms });
    probes.simulation.mend(link);
    probes.send('a', 'b', 'passes');
    probes.simulation.run(10);
    expect(probes.texts('b')).toEqual(['passes']);
  });

  it('the expiry of a repaired cut does not end a later cut', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'cut', links: link, ms: 10 });
    probes.simulation.mend(link);
    probes.simulation.fault({ type: 'cut', links: link, ms: 100 });
    probes.simulation.run(50);
    probes.send('a', 'b', 'lost');
    probes.simulation.run(10);
    expect(probes.texts('b')).toEqual([]);
  });

  it('immediately delivers the messages buffered by a `clog` fault', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'clog', links: link, ms: 1000 });
    probes.send('a', 'b', 'held up');
    probes.simulation.run(10);
    probes.simulation.mend(link);
    expect(probes.texts('b')).toEqual(['held up']);
  });

  it('the expiry of a repaired `clog` fault does not end a later `clog` fault', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'clog', links: link, ms: 10 });
    probes.simulation.mend(link);
    probes.simulation.fault({ type: 'clog', links: link, ms: 100 });
    probes.send('a', 'b', 'held up');
    probes.simulation.run(50);
    expect(probes.texts('b')).toEqual([]);
  });
});

describe('clogged links', () => {
  it('keeps held messages when a link is clogged a second time', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'clog', links: [['a', 'b']], ms: 50 });
    probes.send('a', 'b', 'held up');
    probes.simulation.run(10);
    probes.simulation.fault({ type: 'clog', links: [['a', 'b']], ms: 50 });
    probes.simulation.run(100);
    expect(probes.texts('b')).toEqual(['held up']);
  });

  it('delivers held messages together and in order when the clog ends', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'clog', links: [['a', 'b']], ms: 50 });
    probes.send('a', 'b', 'one', 'two');
    probes.simulation.run(30);
    probes.send('a', 'b', 'three');
    probes.send('c', 'b', 'past them');
    probes.simulation.run(30);
    expect(probes.texts('b')).toEqual(['past them', 'one', 'two', 'three']);
    expect(probes.times('b', 'message')).toEqual([31, 50, 50, 50]);
  });

  it('drops held messages if the link is cut when the clog ends', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'clog', links: [['a', 'b']], ms: 50 });
    probes.send('a', 'b', 'lost');
    probes.simulation.run(40);
    probes.simulation.fault({ type: 'cut', links: [['a', 'b']], ms: 50 });
    probes.simulation.run(100);
    expect(probes.texts('b')).toEqual([]);
  });

  it('`heal` releases all held messages', () => {
    const probes = new Probes();
    probes.simulation.fault({ type: 'clog', links: [['a', 'b']], ms: 1000 });
    probes.send('a', 'b', 'one');
    probes.simulation.run(10);
    probes.simulation.heal();
    expect(probes.texts('b')).toEqual(['one']);
  });
});
