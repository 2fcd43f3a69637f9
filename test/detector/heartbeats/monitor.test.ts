import { describe, expect, it } from 'vitest';
import { parseMessage } from '../../../src/detector/heartbeats/messages.ts';
import { ChenNfdE, LogisticPhi } from '../../../src/entries/detector.ts';
import { create } from '../../../src/entries/detector/heartbeats.ts';
import { gpidOf, runOf } from './any-message.ts';
import { MachineRun } from './machine-run.ts';

const RUN = runOf(2, 1);
/** The tick of the deadline queue at a heartbeat interval of one second. */
const TICK_MS = 16;

describe('a monitor', () => {
  it('trusts a peer from its first heartbeat on, and suspects it five intervals after the last', () => {
    const run = new MachineRun();
    run.watch('b');
    expect(run.peer('b')).toMatchObject({ condition: 'awaited', run: null, suspicion: 0, threshold: null });
    run.run(300);
    run.beat('b');
    expect(run.takeOutputs()).toEqual([[300, { type: 'trusted', peer: 'b', run: RUN }]]);
    run.runWith(['b'], 60_000);
    expect(run.takeOutputs()).toEqual([]);
    run.run(10_000);
    const [[at, output]] = run.takeOutputs() as [[number, unknown]];
    expect(output).toEqual({ type: 'suspected', peer: 'b', run: RUN, reason: 'silence' });
    expect(at).toBeGreaterThanOrEqual(65_300);
    expect(at).toBeLessThan(65_300 + TICK_MS);
    expect(run.peer('b')).toMatchObject({ condition: 'suspected', reason: 'silence', run: RUN });
  });

  it('emits `trusted` once when a suspected peer resumes its heartbeats', () => {
    const run = new MachineRun();
    run.watch('b');
    run.beat('b');
    run.run(20_000);
    expect(run.takeEvents()).toEqual(['trusted b', 'suspected b']);
    run.beat('b', { sequence: 20 });
    run.beat('b', { sequence: 21 });
    expect(run.takeOutputs()).toEqual([[20_000, { type: 'trusted', peer: 'b', run: RUN }]]);
    run.run(4900);
    expect(run.takeOutputs()).toEqual([]);
    run.run(200);
    expect(run.takeEvents()).toEqual(['suspected b']);
  });

  it('suspects a peer that sends nothing within `firstHeartbeatMs`, regardless of the detector', () => {
    const run = new MachineRun({ firstHeartbeatMs: 4000, detector: () => new LogisticPhi() });
    run.watch('b');
    run.run(3999);
    expect(run.takeOutputs()).toEqual([]);
    run.run(1 + TICK_MS);
    const [[at, output]] = run.takeOutputs() as [[number, unknown]];
    expect(output).toEqual({ type: 'suspected', peer: 'b', run: null, reason: 'silence' });
    expect(at).toBeLessThan(4000 + TICK_MS);
  });

  it('defaults `firstHeartbeatMs` to ten seconds or ten intervals, whichever is longer', () => {
    for (const [intervalMs, firstMs] of [
      [100, 10_000],
      [5000, 50_000],
    ] as const) {
      const run = new MachineRun({ intervalMs });
      run.watch('b');
      run.run(firstMs - 1);
      expect(run.takeOutputs()).toEqual([]);
      run.run(intervalMs);
      expect(run.takeEvents()).toEqual(['suspected b']);
    }
  });

  it('creates a detector per incarnation, with the interval from its first heartbeat', () => {
    const made: unknown[] = [];
    const detector = (peer: string, intervalMs: number): ChenNfdE => {
      made.push([peer, intervalMs]);
      return new ChenNfdE({ intervalMs });
    };
    const run = new MachineRun({ detector });
    run.watch('b', 'c');
    expect(made).toEqual([]);
    run.beat('b', { intervalMs: 250 });
    run.beat('b', { intervalMs: 500 });
    run.beat('b', { intervalMs: 250, run: runOf(2, 2) });
    expect(made).toEqual([
      ['b', 250],
      ['b', 250],
    ]);
    expect(run.peer('b')).toMatchObject({ intervalMs: 250, threshold: 1 });
  });

  it('processes all pending heartbeats before suspecting peers', () => {
    const run = new MachineRun();
    run.watch('b', 'c');
    run.step(run.arrival('b'), run.arrival('c'));
    run.run(4500);
    run.freeze(600); // both peers are now overdue, and the monitor wakes slightly late
    run.step({ type: 'wake' }, run.arrival('b', { sequence: 4 }));
    expect(run.takeEvents()).toEqual(['trusted b', 'trusted c', 'suspected c']);
  });

  it('reports overdue peers in order of deadline, then id', () => {
    const run = new MachineRun({ pauseToleranceMs: 10_000 });
    run.watch('d', 'b', 'a', 'c');
    run.step(run.arrival('a'));
    run.run(1);
    run.step(run.arrival('d'), run.arrival('c'), run.arrival('b'));
    run.run(4000);
    run.takeOutputs();
    run.freeze(4000);
    run.step({ type: 'wake' });
    expect(run.takeEvents()).toEqual(['suspected a', 'suspected b', 'suspected c', 'suspected d']);
  });

  it('keeps suspecting a peer after a late heartbeat if the next heartbeat is already overdue', () => {
    const run = new MachineRun({ detector: (_peer, intervalMs) => new ChenNfdE({ intervalMs, marginMs: 500 }) });
    run.watch('b');
    run.runWith(['b'], 20_000);
    run.run(3000);
    expect(run.takeEvents()).toEqual(['trusted b', 'suspected b']);
    run.beat('b', { sequence: 20 }); // sent two seconds ago
    expect(run.takeOutputs()).toEqual([]);
    expect(run.peer('b')).toMatchObject({ condition: 'suspected', lastSequence: 20 });
    run.beat('b', { sequence: 23 });
    expect(run.takeEvents()).toEqual(['trusted b']);
  });

  it('suspects a peer immediately on disconnect, and trusts it at the next heartbeat', () => {
    const run = new MachineRun();
    run.watch('b', 'c');
    run.step({ type: 'peer', id: 'c', up: false }); // c has sent no heartbeat yet
    run.beat('b');
    run.takeOutputs();
    run.step({ type: 'peer', id: 'b', up: false }, { type: 'peer', id: 'x', up: false });
    run.step({ type: 'peer', id: 'b', up: false });
    expect(run.takeOutputs()).toEqual([[0, { type: 'suspected', peer: 'b', run: RUN, reason: 'disconnected' }]]);
    run.step({ type: 'peer', id: 'b', up: true });
    expect(run.takeOutputs()).toEqual([]);
    run.beat('b');
    expect(run.takeEvents()).toEqual(['trusted b']);
  });

  it('ignores disconnects with `suspectOnDisconnect: false`', () => {
    const run = new MachineRun({ suspectOnDisconnect: false });
    run.watch('b');
    run.beat('b');
    run.step({ type: 'peer', id: 'b', up: false });
    expect(run.takeEvents()).toEqual(['trusted b']);
  });

  it('never suspects a stopped peer, and ignores heartbeats that arrive after the stop message', () => {
    const run = new MachineRun();
    run.watch('b');
    run.beat('b');
    run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: RUN } });
    expect(run.takeOutputs().at(-1)).toEqual([0, { type: 'stopped', peer: 'b', run: RUN }]);
    run.beat('b');
    run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: RUN } });
    run.step({ type: 'peer', id: 'b', up: false });
    run.run(100_000);
    expect(run.takeOutputs()).toEqual([]);
    expect(run.machine.counters().stale).toBe(2);
    expect(run.peer('b')).toMatchObject({ condition: 'stopped', reason: null, suspicion: 0, threshold: null });
    run.beat('b', { run: runOf(2, 2) });
    expect(run.takeEvents()).toEqual(['restarted b', 'trusted b']);
  });

  it('marks a peer as stopped even if the stop message is its first message', () => {
    const run = new MachineRun();
    run.watch('b');
    run.step({ type: 'message', from: 'b', message: { type: 'stopping', run: RUN } });
    run.beat('b', { sequence: 2 ** 40 });
    run.run(100_000);
    expect(run.takeEvents()).toEqual(['stopped b']);
    expect(run.peer('b')).toMatchObject({ condition: 'stopped', lastSequence: null, silentMs: Infinity });
  });

  it('removes a peer on `unwatch`, and counts but ignores messages from unwatched peers', () => {
    const run = new MachineRun();
    run.watch('b', 'b');
    run.beat('b');
    run.command({ type: 'unwatch', peer: 'b' }, { type: 'unwatch', peer: 'x' });
    expect(run.machine.peer('b', run.now)).toBeUndefined();
    run.beat('b');
    run.step({ type: 'message', from: 'c', message: { type: 'stopping', run: RUN } });
    run.run(100_000);
    expect(run.takeEvents()).toEqual(['trusted b']);
    expect(run.machine.counters()).toMatchObject({ unwatched: 2, received: 1 });
    run.watch('c', 'b');
    run.beat('b');
    run.run(5100);
    expect(run.takeEvents()).toEqual(['trusted b', 'suspected b']);
  });

  it('watches every heartbeat sender with `watchAll`, up to `maxPeers`', () => {
    const run = new MachineRun({ watchAll: true, maxPeers: 3 });
    run.step({ type: 'message', from: 'x', message: { type: 'stopping', run: RUN } });
    run.beat('x', { run: 'no gpid' });
    for (const id of ['b', 'c', 'd', 'e']) run.beat(id);
    expect(run.takeEvents()).toEqual(['trusted b', 'trusted c', 'trusted d', 'refused e']);
    expect(run.machine.counters()).toMatchObject({ unwatched: 1, badRuns: 1, refused: 1, received: 3 });
    run.command({ type: 'unwatch', peer: 'c' });
    run.beat('e');
    expect(run.takeEvents()).toEqual(['trusted e']);
  });

  it('emits `refused` only once each time the peer table fills up', () => {
    const run = new MachineRun({ watchAll: true, maxPeers: 1 });
    for (const id of ['b', 'c', 'd', 'c']) run.beat(id);
    expect(run.takeEvents()).toEqual(['trusted b', 'refused c']);
    run.command({ type: 'unwatch', peer: 'b' });
    for (const id of ['c', 'd', 'd']) run.beat(id);
    expect(run.takeEvents()).toEqual(['trusted c', 'refused d']);
    expect(run.machine.counters().refused).toBe(5);
  });

  it('at `maxPeers`, evicts the peer that has been down longest, unless it is watched explicitly', () => {
    const run = new MachineRun({ watchAll: true, maxPeers: 4 });
    run.watch('b');
    for (const id of ['c', 'b', 'd', 'e']) run.beat(id);
    for (const from of ['b', 'd', 'c']) run.step({ type: 'message', from, message: { type: 'stopping', run: RUN } });
    run.takeOutputs();
    run.runWith(['e'], 1000);
    for (const id of ['f', 'g', 'h']) run.beat(id);
    expect(run.takeEvents()).toEqual(['trusted f', 'trusted g', 'refused h']);
    const known = (): string[] => run.machine.peers(run.now).map(({ id }) => id);
    expect(known().sort()).toEqual(['b', 'e', 'f', 'g']);
    run.run(10_000);
    run.watch('i');
    expect(known().sort()).toEqual(['b', 'f', 'g', 'i']);
  });

  it('keeps its eviction order when restored from a copy of its state', () => {
    const options = { gpid: gpidOf(1, 1), watchAll: true, maxPeers: 3 };
    const run = new MachineRun(options);
    for (const id of ['b', 'c', 'd']) run.beat(id);
    for (const from of ['c', 'b']) run.step({ type: 'message', from, message: { type: 'stopping', run: RUN } });
    const copy = create(options, structuredClone(run.machine.state()));
    copy.step(run.arrival('e'), run.now);
    expect(copy.peers(run.now).map(({ id }) => id)).toEqual(['d', 'b', 'e']);
  });

  it('evicts only automatically watched peers, one day after they stop or are suspected', () => {
    const run = new MachineRun({ watchAll: true });
    run.watch('b', 'c');
    for (const id of ['b', 'c', 'd', 'e', 'f']) run.beat(id);
    run.watch('f');
    run.step({ type: 'message', from: 'd', message: { type: 'stopping', run: RUN } });
    run.run(86_399_999);
    expect(run.machine.peers(run.now)).toHaveLength(5);
    run.run(1000);
    expect(run.machine.peers(run.now).map(({ id }) => id)).toEqual(['b', 'c', 'f', 'e']);
    run.run(10_000);
    expect(run.machine.peers(run.now).map(({ id }) => id)).toEqual(['b', 'c', 'f']);
    run.beat('d', { run: runOf(2, 2) });
    expect(run.takeEvents().at(-1)).toBe('trusted d');
  });

  it('emits `refused` when `watch` would exceed `maxPeers`', () => {
    const run = new MachineRun({ maxPeers: 2 });
    run.watch('b', 'c', 'd', 'c');
    expect(run.takeOutputs()).toEqual([[0, { type: 'refused', peer: 'd', limit: 2 }]]);
    expect(run.machine.peers(0).map(({ id }) => id)).toEqual(['b', 'c']);
    expect(run.machine.counters().refused).toBe(1);
  });

  it("reports a peer's condition, load, metadata and heartbeat statistics", () => {
    const run = new MachineRun();
    run.watch('b');
    run.run(1000);
    run.beat('b', { sequence: 7, sentAt: 12.5, load: 0.25, metadata: { zone: 'x' } });
    run.run(1000);
    run.beat('b', { sequence: 8, sentAt: 1012.5, load: 0.5 });
    run.run(3000);
    run.beat('b', { sequence: 11, sentAt: 4012.5, load: 0, metadata: { zone: 'y', version: '2' } });
    run.beat('b', { sequence: 10, sentAt: 3012.5, load: 1 });
    run.run(2500);
    expect(run.peer('b')).toEqual({
      id: 'b',
      condition: 'trusted',
      reason: null,
      run: RUN,
      suspicion: 0.5,
      threshold: 1,
      load: 0,
      metadata: { zone: 'y', version: '2' },
      intervalMs: 1000,
      heartbeats: 3,
      lost: 2,
      lastSequence: 11,
      lastSentAt: 4012.5,
      silentMs: 2500,
    });
    expect(run.machine.counters()).toMatchObject({ received: 3, stale: 1 });
  });
});

it('peers that reuse the slots of unwatched peers get their own deadlines', () => {
  const run = new MachineRun();
  run.watch('a', 'b', 'c');
  run.command({ type: 'unwatch', peer: 'a' }, { type: 'unwatch', peer: 'b' });
  run.watch('d', 'e', 'f');
  for (const peer of ['f', 'c', 'e', 'd']) run.runWith([peer], 300);
  run.takeOutputs();
  run.run(6000);
  expect(run.takeEvents()).toEqual(['suspected f', 'suspected c', 'suspected e', 'suspected d']);
});

it('a peer that recovered from suspicion is not evicted for a new peer', () => {
  const run = new MachineRun({ watchAll: true, maxPeers: 3 });
  for (const peer of ['a', 'b', 'c']) run.beat(peer);
  run.run(6000);
  for (const peer of ['a', 'd']) run.beat(peer);
  expect(run.machine.peers(run.now).map(({ id }) => id)).toEqual(['a', 'c', 'd']);
});

it('a heartbeat whose metadata is null is malformed', () => {
  const beat = { type: 'beat', run: RUN, sequence: 1, sentAt: 0, intervalMs: 1000 };
  expect([parseMessage(beat), parseMessage({ ...beat, metadata: null })]).toEqual([beat, undefined]);
});
