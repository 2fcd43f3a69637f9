import { describe, expect, it } from 'vitest';
import { Cluster, HEARTBEAT, TIMEOUT } from './script.js';

const ASYNCHRONOUS = { acks: 0 };
const LOST = [{ type: 'lostRange', range: { epoch: 2, from: 4, to: 6 } }];

/** `b` has entry 3 of epoch 2, and `a`, which reaches nobody, has acknowledged three more. */
function aheadOfBackup(ids = 'ab'): Cluster {
  const cluster = Cluster.led(ids, ASYNCHRONOUS);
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
    const cluster = Cluster.led('ab', ASYNCHRONOUS);
    cluster.cut.add('b');
    cluster.stalled.add('a');
    const isDone = cluster.propose('a');
    expect(isDone()).toBe(false);
    cluster.stalled.clear();
    cluster.pass(HEARTBEAT);
    expect([isDone(), cluster.state('a').commitIndex]).toEqual([true, 2]);
  });

  it('applies nothing ahead before its epoch has committed', () => {
    const cluster = Cluster.led('ab', ASYNCHRONOUS);
    cluster.lose = ({ message }) => message.type === 'appendEntries';
    cluster.start('a');
    cluster.promote('a');
    expect(cluster.propose('a')()).toBe(false);
  });

  it('applies nothing ahead before its first epoch as the primary has committed', () => {
    const cluster = Cluster.led('ab', ASYNCHRONOUS);
    cluster.lose = ({ message }) => message.type === 'appendEntries';
    cluster.start('a');
    cluster.promote('b');
    expect(cluster.propose('b')()).toBe(false);
  });

  it('is the only one to apply ahead', () => {
    const cluster = Cluster.led('abc', ASYNCHRONOUS);
    cluster.cut.add('c');
    cluster.propose('a');
    expect(cluster.state('b')).toMatchObject({ storedIndex: 3, lastApplied: 2 });
  });

  it('stores a snapshot only when the set has all that is in it', () => {
    const cluster = aheadOfBackup();
    snapshot(cluster, 'a');
    expect(cluster.said('a', 'checkpoint')).toEqual([]);
    cluster.heal();
    cluster.pass(2 * HEARTBEAT);
    expect(cluster.said('a', 'checkpoint')).toMatchObject([{ index: 6 }]);
  });

  it('loses nothing by a handover', () => {
    const cluster = aheadOfBackup();
    cluster.heal();
    cluster.command('a', { type: 'transfer', id: 1, to: 'b' });
    cluster.pass(TIMEOUT);
    expect([cluster.primaries, cluster.said('a', 'lostRange'), cluster.said('a', 'rewind')]).toEqual(['b', [], []]);
  });
});

describe('a former asynchronous primary', () => {
  it('reports what its successor lacked, once, and has to be restarted', () => {
    const cluster = aheadOfBackup();
    cluster.promote('b');
    cluster.heal();
    cluster.pass(TIMEOUT);
    expect(cluster.said('a', 'lostRange')).toEqual(LOST);
    expect(cluster.said('a', 'rewind')).toHaveLength(1);
    cluster.start('a');
    cluster.pass(TIMEOUT);
    expect([cluster.said('a', 'lostRange'), cluster.epochs('a'), cluster.state('a').lastApplied]).toEqual([
      [],
      [1, 2, 2, 3],
      4,
    ]);
  });

  it('applies nothing on top of what is lost, stores no snapshot of it, and is not promoted', () => {
    const cluster = aheadOfBackup();
    snapshot(cluster, 'a');
    cluster.promote('b');
    cluster.propose('b', 5);
    cluster.heal();
    cluster.pass(TIMEOUT);
    cluster.stop('b');
    expect(cluster.state('a')).toMatchObject({ commitIndex: 9, lastApplied: 6 });
    expect([cluster.said('a', 'checkpoint'), cluster.promote('a')]).toEqual([[], 'busy']);
  });

  it('reports it after a restart too, and needs no second one', () => {
    const cluster = aheadOfBackup();
    cluster.promote('b');
    cluster.start('a');
    cluster.heal();
    cluster.pass(TIMEOUT);
    expect([cluster.said('a', 'lostRange'), cluster.said('a', 'rewind')]).toEqual([LOST, []]);
  });

  it('reports nothing before a later epoch has committed, since the entries may stay', () => {
    const cluster = aheadOfBackup('abc');
    cluster.lose = ({ to, message }) => to === 'c' && message.type === 'appendEntries';
    cluster.promote('b');
    cluster.cut.clear();
    cluster.pass(2 * HEARTBEAT);
    expect([cluster.epochs('a'), cluster.said('a', 'lostRange')]).toEqual([[1, 2, 2, 3], []]);
  });

  it('reports it once after a crash that follows the cut of its log', () => {
    const cluster = aheadOfBackup('abc');
    cluster.lose = ({ to, message }) => to === 'c' && message.type === 'appendEntries';
    cluster.promote('b');
    cluster.cut.clear();
    cluster.pass(2 * HEARTBEAT);
    cluster.lose = () => false;
    for (const reports of [LOST, []]) {
      cluster.start('a');
      cluster.heal();
      cluster.pass(TIMEOUT);
      expect(cluster.said('a', 'lostRange')).toEqual(reports);
    }
  });

  it('reports the loss of an epoch that it led with version 0.2.0, which leaves an earlier note as it is', () => {
    const cluster = Cluster.led('ab', ASYNCHRONOUS);
    cluster.command('a', { type: 'transfer', id: 1, to: 'b' });
    cluster.pass(TIMEOUT);
    const note = cluster.disk('a').find((one) => one.type === 'introduced' && one.member === '(acknowledged)')!;
    cluster.command('b', { type: 'transfer', id: 2, to: 'a' });
    cluster.pass(TIMEOUT);
    cluster.isolate('a');
    cluster.propose('a', 3);
    cluster.promote('b');
    cluster.start('a', [...cluster.disk('a'), note]);
    cluster.heal();
    cluster.pass(TIMEOUT);
    expect(cluster.said('a', 'lostRange')).toMatchObject([{ range: { epoch: 4, from: 5, to: 7 } }]);
  });

  it('keeps its note through a later epoch of its own that has committed nothing', () => {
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

  it('learns from the record what it has lost, when a snapshot has replaced its log', () => {
    const cluster = aheadOfBackup();
    cluster.promote('b');
    cluster.propose('b', 5);
    snapshot(cluster, 'b');
    cluster.cut.clear();
    cluster.until(() => cluster.state('a').log.snapshotIndex === 9);
    expect(cluster.said('a', 'lostRange')).toEqual([]);
    cluster.heal();
    cluster.pass(TIMEOUT);
    expect([cluster.said('a', 'lostRange'), cluster.said('a', 'rewind')]).toEqual([LOST, []]);
  });

  it('learns it also when its successor took a snapshot before it could write where the epoch ended', () => {
    const cluster = aheadOfBackup();
    cluster.intercept = (request) => {
      const hasEnds = request.type === 'writeRecord' && request.record.start.term === 3;
      return hasEnds ? { type: 'recordFailed', id: request.id, outcome: 'failed' } : undefined;
    };
    cluster.promote('b');
    cluster.propose('b', 5);
    snapshot(cluster, 'b');
    cluster.intercept = () => undefined;
    cluster.pass(TIMEOUT);
    expect(cluster.state('b').log.snapshotIndex).toBe(9);
    cluster.heal();
    cluster.pass(3 * TIMEOUT);
    expect(cluster.said('a', 'lostRange')).toEqual(LOST);
  });
});

describe('an asynchronous backup', () => {
  it('reports nothing when it cuts its log', () => {
    const cluster = Cluster.led('abc', ASYNCHRONOUS);
    cluster.cut.add('b');
    cluster.propose('a');
    cluster.stop('a');
    cluster.start('c');
    cluster.heal();
    cluster.promote('b');
    expect([cluster.epochs('c'), cluster.said('c', 'lostRange')]).toEqual([[1, 2, 3], []]);
  });

  it.each(['b', 'c'])('lets the one with the longer log take over, if that is %s', (longer) => {
    const cluster = Cluster.led('abc', { ...ASYNCHRONOUS, failover: 'automatic' });
    cluster.cut.add(longer === 'b' ? 'c' : 'b');
    cluster.propose('a');
    cluster.stop('a');
    cluster.heal();
    cluster.pass(5 * TIMEOUT);
    expect(cluster.primaries).toBe(longer);
  });

  it('takes over all the same when that one cannot', () => {
    const cluster = Cluster.led('abc', { ...ASYNCHRONOUS, failover: 'automatic' });
    cluster.cut.add('b');
    cluster.propose('a');
    cluster.stop('a');
    cluster.heal();
    cluster.withoutStore.add('c');
    cluster.pass(5 * TIMEOUT);
    expect(cluster.primaries).toBe('b');
  });
});
