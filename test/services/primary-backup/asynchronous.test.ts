import { describe, expect, it } from 'vitest';
import { acknowledgedMarker } from '../../../src/host/log/markers.ts';
import { restoreAcknowledged } from '../../../src/services/primary-backup/asynchronous.ts';
import { Cluster, HEARTBEAT, TIMEOUT } from './script.ts';

const ASYNCHRONOUS = { acks: 0 };
const LOST = [{ type: 'lostRange', range: { epoch: 2, from: 4, to: 6 } }];

/** Returns a cluster in which `b` has entry 3 of epoch 2, and the isolated `a` has acknowledged three more. */
function aheadOfBackup(ids = 'ab'): Cluster {
  const cluster = Cluster.withPrimary(ids, ASYNCHRONOUS);
  cluster.propose('a');
  cluster.isolate('a');
  cluster.propose('a', 3);
  return cluster;
}

function snapshot(cluster: Cluster, id: string): void {
  cluster.command(id, { type: 'snapshot', index: cluster.state(id).lastApplied });
}

describe('an asynchronous primary', () => {
  it('applies an entry when its own disk has it', () => {
    const cluster = Cluster.withPrimary('ab', ASYNCHRONOUS);
    cluster.cut.add('b');
    cluster.stalled.add('a');
    const isDone = cluster.propose('a');
    expect(isDone()).toBe(false);
    cluster.stalled.clear();
    cluster.advance(HEARTBEAT);
    expect([isDone(), cluster.state('a').commitIndex]).toEqual([true, 2]);
  });

  it('applies no uncommitted entry after a restart until its new epoch has committed', () => {
    const cluster = Cluster.withPrimary('ab', ASYNCHRONOUS);
    cluster.lose = ({ message }) => message.type === 'appendEntries';
    cluster.start('a');
    cluster.promote('a');
    expect(cluster.propose('a')()).toBe(false);
  });

  it('applies no uncommitted entry until its first epoch as primary has committed', () => {
    const cluster = Cluster.withPrimary('ab', ASYNCHRONOUS);
    cluster.lose = ({ message }) => message.type === 'appendEntries';
    cluster.start('a');
    cluster.promote('b');
    expect(cluster.propose('b')()).toBe(false);
  });

  it('is the only member that applies uncommitted entries', () => {
    const cluster = Cluster.withPrimary('abc', ASYNCHRONOUS);
    cluster.cut.add('c');
    cluster.propose('a');
    expect(cluster.state('b')).toMatchObject({ storedIndex: 3, lastApplied: 2 });
  });

  it('stores a snapshot only once the in-sync set has every entry in it', () => {
    const cluster = aheadOfBackup();
    snapshot(cluster, 'a');
    expect(cluster.outputs('a', 'checkpoint')).toEqual([]);
    cluster.heal();
    cluster.advance(2 * HEARTBEAT);
    expect(cluster.outputs('a', 'checkpoint')).toMatchObject([{ index: 6 }]);
  });

  it('loses no entries in a leadership transfer', () => {
    const cluster = aheadOfBackup();
    cluster.heal();
    cluster.command('a', { type: 'transfer', id: 1, to: 'b' });
    cluster.advance(TIMEOUT);
    expect([cluster.primaries, cluster.outputs('a', 'lostRange'), cluster.outputs('a', 'rewind')]).toEqual([
      'b',
      [],
      [],
    ]);
  });
});

describe('a former asynchronous primary', () => {
  it('reports the lost range once and requests a rewind', () => {
    const cluster = aheadOfBackup();
    cluster.promote('b');
    cluster.heal();
    cluster.advance(TIMEOUT);
    expect(cluster.outputs('a', 'lostRange')).toEqual(LOST);
    expect(cluster.outputs('a', 'rewind')).toHaveLength(1);
    cluster.start('a');
    cluster.advance(TIMEOUT);
    expect([cluster.outputs('a', 'lostRange'), cluster.epochs('a'), cluster.state('a').lastApplied]).toEqual([
      [],
      [1, 2, 2, 3],
      4,
    ]);
  });

  it('does not apply entries, take snapshots or accept promotion until it has rolled back', () => {
    const cluster = aheadOfBackup();
    snapshot(cluster, 'a');
    cluster.promote('b');
    cluster.propose('b', 5);
    cluster.heal();
    cluster.advance(TIMEOUT);
    cluster.stop('b');
    expect(cluster.state('a')).toMatchObject({ commitIndex: 9, lastApplied: 6 });
    expect([cluster.outputs('a', 'checkpoint'), cluster.promote('a')]).toEqual([[], 'busy']);
  });

  it('reports the lost range after a restart, without needing a rewind', () => {
    const cluster = aheadOfBackup();
    cluster.promote('b');
    cluster.start('a');
    cluster.heal();
    cluster.advance(TIMEOUT);
    expect([cluster.outputs('a', 'lostRange'), cluster.outputs('a', 'rewind')]).toEqual([LOST, []]);
  });

  it('reports no loss until a later epoch has committed, since the entries may survive', () => {
    const cluster = aheadOfBackup('abc');
    cluster.lose = ({ to, message }) => to === 'c' && message.type === 'appendEntries';
    cluster.promote('b');
    cluster.cut.clear();
    cluster.advance(2 * HEARTBEAT);
    expect([cluster.epochs('a'), cluster.outputs('a', 'lostRange')]).toEqual([[1, 2, 2, 3], []]);
  });

  it('reports the lost range once if it crashes after truncating its log', () => {
    const cluster = aheadOfBackup('abc');
    cluster.lose = ({ to, message }) => to === 'c' && message.type === 'appendEntries';
    cluster.promote('b');
    cluster.cut.clear();
    cluster.advance(2 * HEARTBEAT);
    cluster.lose = () => false;
    for (const reports of [LOST, []]) {
      cluster.start('a');
      cluster.heal();
      cluster.advance(TIMEOUT);
      expect(cluster.outputs('a', 'lostRange')).toEqual(reports);
    }
  });

  it('reports the lost range even if version 0.2.0 left a stale acknowledged position on disk', () => {
    const cluster = Cluster.withPrimary('ab', ASYNCHRONOUS);
    cluster.command('a', { type: 'transfer', id: 1, to: 'b' });
    cluster.advance(TIMEOUT);
    const note = cluster.disk('a').find((one) => one.type === 'introduced' && one.member === '(acknowledged)')!;
    cluster.command('b', { type: 'transfer', id: 2, to: 'a' });
    cluster.advance(TIMEOUT);
    cluster.isolate('a');
    cluster.propose('a', 3);
    cluster.promote('b');
    cluster.start('a', [...cluster.disk('a'), note]);
    cluster.heal();
    cluster.advance(TIMEOUT);
    expect(cluster.outputs('a', 'lostRange')).toMatchObject([{ range: { epoch: 4, from: 5, to: 7 } }]);
  });

  it('remembers its last acknowledged position across epochs with no commits', () => {
    const cluster = aheadOfBackup();
    cluster.start('a');
    cluster.heal();
    cluster.lose = ({ message }) => message.type === 'appendEntries';
    for (const epoch of [3, 4]) {
      cluster.promote('a');
      cluster.start('a');
      expect([cluster.epochs('a').at(-1), cluster.state('a').acknowledged]).toEqual([epoch, { term: 2, index: 6 }]);
    }
  });

  it('learns the lost range from the epoch record when a snapshot has replaced its log', () => {
    const cluster = aheadOfBackup();
    cluster.promote('b');
    cluster.propose('b', 5);
    snapshot(cluster, 'b');
    cluster.cut.clear();
    cluster.until(() => cluster.state('a').log.snapshotIndex === 9);
    expect(cluster.outputs('a', 'lostRange')).toEqual([]);
    cluster.heal();
    cluster.advance(TIMEOUT);
    expect([cluster.outputs('a', 'lostRange'), cluster.outputs('a', 'rewind')]).toEqual([LOST, []]);
  });

  it('reports the lost range even if the new primary compacted its log before updating the store', () => {
    const cluster = aheadOfBackup();
    cluster.intercept = (request) => {
      const hasEnds = request.type === 'writeRecord' && request.record.start.term === 3;
      return hasEnds ? { type: 'recordFailed', id: request.id, outcome: 'failed' } : undefined;
    };
    cluster.promote('b');
    cluster.propose('b', 5);
    snapshot(cluster, 'b');
    cluster.intercept = () => undefined;
    cluster.advance(TIMEOUT);
    expect(cluster.state('b').log.snapshotIndex).toBe(9);
    cluster.heal();
    cluster.advance(3 * TIMEOUT);
    expect(cluster.outputs('a', 'lostRange')).toEqual(LOST);
  });
});

describe('an asynchronous backup', () => {
  it('reports no loss when it truncates its log', () => {
    const cluster = Cluster.withPrimary('abc', ASYNCHRONOUS);
    cluster.cut.add('b');
    cluster.propose('a');
    cluster.stop('a');
    cluster.start('c');
    cluster.heal();
    cluster.promote('b');
    expect([cluster.epochs('c'), cluster.outputs('c', 'lostRange')]).toEqual([[1, 2, 3], []]);
  });

  it.each(['b', 'c'])('defers to the backup with the longer log (%s) in a failover', (longer) => {
    const cluster = Cluster.withPrimary('abc', { ...ASYNCHRONOUS, failover: 'automatic' });
    cluster.cut.add(longer === 'b' ? 'c' : 'b');
    cluster.propose('a');
    cluster.stop('a');
    cluster.heal();
    cluster.advance(5 * TIMEOUT);
    expect(cluster.primaries).toBe(longer);
  });

  it('takes over when the backup with the longer log cannot reach the store', () => {
    const cluster = Cluster.withPrimary('abc', { ...ASYNCHRONOUS, failover: 'automatic' });
    cluster.cut.add('b');
    cluster.propose('a');
    cluster.stop('a');
    cluster.heal();
    cluster.withoutStore.add('c');
    cluster.advance(5 * TIMEOUT);
    expect(cluster.primaries).toBe('b');
  });
});

it.each([
  ['an earlier epoch', 1, { term: 2, index: 6 }],
  ['its own epoch', 2, { term: 1, index: 1 }],
])(
  'a restarted primary whose acknowledgement marker is from %s (epoch %i) restores the position %j',
  (_, notedIn, expected) => {
    const state = aheadOfBackup().state('a');
    state.acknowledged = null;
    acknowledgedMarker.set(state, { term: 1, index: 1, notedIn });
    restoreAcknowledged(state, 'a');
    expect(state.acknowledged).toEqual(expected);
  },
);
