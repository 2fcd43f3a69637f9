import { describe, expect, it } from 'vitest';
import type { FailoverCommand } from '../../../src/services/primary-backup/messages.ts';
import { Cluster, HEARTBEAT, TIMEOUT } from './script.ts';
import type { StoreRequest } from './simulated-store.ts';

const AUTOMATIC = { failover: 'automatic' } as const;

/** Calls `promote`, holds the epoch claim back from the store, and returns it. */
function holdClaim(cluster: Cluster, id: string): StoreRequest {
  const claims: StoreRequest[] = [];
  cluster.intercept = (request, from) => {
    if (request.type === 'readRecord' || from !== id) return undefined;
    claims.push(request);
    return null;
  };
  cluster.command(id, { type: 'promote', id: 99, force: false });
  cluster.until(() => claims.length > 0);
  cluster.intercept = () => undefined;
  return claims[0]!;
}

/** Returns a cluster in which `a` committed an entry that `b` lacks, and then stopped. */
function withStaleBackup(options = {}): Cluster {
  const cluster = Cluster.withPrimary('ab', options);
  cluster.stop('b');
  cluster.until(cluster.propose('a'));
  cluster.stop('a');
  cluster.start('b');
  return cluster;
}

describe('a new cluster', () => {
  it('elects a primary with all initial members in sync, even with manual failover', () => {
    const cluster = new Cluster('abc');
    cluster.advance(5 * TIMEOUT);
    expect(cluster.record).toMatchObject({ epoch: 2, primary: cluster.primaries, inSync: ['a', 'b', 'c'], copies: 3 });
  });

  it('cannot be bootstrapped again by a member with an empty log after the epoch record is lost', () => {
    const cluster = new Cluster('abc');
    cluster.isolate('c');
    cluster.promote('a');
    cluster.stop('a');
    cluster.register.put(null);
    cluster.heal();
    expect(cluster.promote('c')).toBe('noRecord');
  });
});

describe('automatic failover', () => {
  it('promotes the survivor of two members, with every committed entry', () => {
    const cluster = Cluster.withPrimary('ab', AUTOMATIC);
    cluster.propose('a');
    cluster.stop('a');
    cluster.until(() => cluster.primaries === 'b');
    cluster.advance(HEARTBEAT); // no wait for maxLagMs: the old primary is already known to be silent
    expect([cluster.propose('b')(), cluster.epochs('b')]).toEqual([true, [1, 2, 2, 3, 3]]);
  });

  it("does not start while another backup still receives the primary's heartbeats", () => {
    const cluster = Cluster.withPrimary('abc', AUTOMATIC);
    cluster.withoutStore.add('a');
    cluster.lose = ({ from, to }) => from === 'a' && to === 'b';
    cluster.advance(2.5 * TIMEOUT);
    expect(cluster.sent('b', 'poll')).not.toEqual([]);
    expect(cluster.record.epoch).toBe(2);
  });

  it('is cancelled when a heartbeat from the primary arrives', () => {
    const cluster = Cluster.withPrimary('ab', AUTOMATIC);
    cluster.isolate('a');
    cluster.until(() => cluster.state('b').promotion?.step === 'poll');
    cluster.receive('b', 'a', cluster.sent('a', 'appendEntries').at(-1)!);
    cluster.advance(2 * HEARTBEAT);
    expect(cluster.record.epoch).toBe(2);
  });

  it('does not wait forever for a member that has a longer log but cannot reach the store', () => {
    const cluster = Cluster.withPrimary('ab', AUTOMATIC);
    cluster.isolate('a');
    cluster.propose('a');
    cluster.start('a');
    cluster.cut.clear();
    cluster.advance(5 * TIMEOUT);
    expect(cluster.primaries).toBe('b');
  });

  it('does not happen while the store is unreachable', () => {
    const cluster = Cluster.withPrimary('ab', AUTOMATIC);
    cluster.stop('a');
    cluster.withoutStore.add('b');
    cluster.advance(5 * TIMEOUT);
    expect([cluster.primaries, cluster.promote('b')]).toEqual(['', 'store']);
  });

  it('waits for the member that is in sync, when a stale one returns first', () => {
    const cluster = withStaleBackup(AUTOMATIC);
    cluster.advance(10 * TIMEOUT);
    expect([cluster.primaries, cluster.promote('b')]).toEqual(['', 'notInSync']);
    cluster.start('a');
    cluster.advance(5 * TIMEOUT);
    expect([cluster.primaries, cluster.inSync, cluster.epochs('b')]).toEqual(['a', 'ab', [1, 2, 2, 3]]);
  });

  it('makes a former primary truncate unacknowledged entries and rejoin as a backup', () => {
    const cluster = Cluster.withPrimary('ab', AUTOMATIC);
    cluster.isolate('a');
    cluster.propose('a', 3);
    cluster.advance(5 * TIMEOUT);
    cluster.start('a');
    cluster.heal();
    cluster.advance(TIMEOUT);
    expect([cluster.primaries, cluster.inSync, cluster.epochs('a')]).toEqual(['b', 'ab', [1, 2, 3]]);
    expect(cluster.outputs('a', 'lostRange')).toEqual([]);
  });
});

describe('a member on an old copy of its disk from the current epoch', () => {
  /**
   * Returns a cluster in which both members committed an entry. `a` is down, and `b` has restarted without the entry.
   */
  function withOldCopy(options = {}): Cluster {
    const cluster = Cluster.withPrimary('ab', options);
    const old = cluster.disk('b');
    cluster.propose('a');
    cluster.stop('a');
    cluster.start('b', old);
    return cluster;
  }

  it('defers to the member with the longer log, even if that member has only just started', () => {
    const cluster = withOldCopy(AUTOMATIC);
    cluster.advance(cluster.state('b').timers.election - cluster.now - 1);
    cluster.start('a');
    cluster.until(() => cluster.primaries !== '');
    expect([cluster.primaries, cluster.epochs('a')]).toEqual(['a', [1, 2, 2, 3]]);
  });

  it('cannot be promoted while the member with the longer log responds', () => {
    const cluster = withOldCopy();
    cluster.start('a');
    cluster.withoutStore.add('a');
    expect([cluster.promote('b'), cluster.promote('b'), cluster.record.epoch]).toEqual(['behind', 'behind', 2]);
  });
});

describe('manual failover', () => {
  it('elects no primary until promote is called', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.stop('a');
    cluster.advance(10 * TIMEOUT);
    expect([cluster.primaries, cluster.promote('b'), cluster.primaries]).toEqual(['', 'promoted', 'b']);
  });

  it('lets a restarted primary resume in a new epoch', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.start('a');
    cluster.advance(5 * TIMEOUT);
    expect([cluster.primaries, cluster.record.epoch]).toEqual(['a', 3]);
  });
});

describe('promote', () => {
  it('changes nothing when called on the primary, or while the primary is alive', () => {
    const cluster = Cluster.withPrimary('ab');
    expect([cluster.promote('a'), cluster.promote('b'), cluster.writes]).toEqual(['promoted', 'primaryAlive', []]);
  });

  it('refuses a non-voter, even with force', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.start('x');
    expect(cluster.promote('x', true)).toBe('notVoter');
  });

  it('refuses a member that runs on an old copy of its disk', () => {
    const cluster = Cluster.withPrimary('ab');
    const old = cluster.disk('b');
    cluster.start('a');
    cluster.promote('a');
    cluster.stop('a');
    cluster.start('b', old);
    expect(cluster.promote('b')).toBe('oldCopy');
  });

  it('refuses a member whose disk hangs', () => {
    const cluster = Cluster.withPrimary('ab', { stalledWriteMs: TIMEOUT });
    cluster.stalled.add('b');
    cluster.propose('a');
    cluster.stop('a');
    cluster.advance(TIMEOUT);
    expect([cluster.promote('b'), cluster.record.epoch]).toEqual(['busy', 2]);
  });

  it('refuses a second call while the first is in progress', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.stop('a');
    holdClaim(cluster, 'b');
    expect(cluster.promote('b')).toBe('busy');
  });

  it('refuses when fewer than `minInSync` members are running', () => {
    const cluster = Cluster.withPrimary('ab', { minInSync: 2 });
    cluster.stop('a');
    expect([cluster.promote('b'), cluster.record.epoch]).toEqual(['tooFew', 2]);
  });

  it('fails if the primary drops the member from the in-sync set during the claim', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.cut.add('b');
    const claim = holdClaim(cluster, 'b');
    cluster.until(cluster.propose('a'));
    cluster.command('b', cluster.register.run(claim));
    expect([cluster.primaries, cluster.outputs('b', 'notPromoted')[0]?.obstacle]).toEqual(['a', 'notInSync']);
  });

  it('grants an epoch to only one of two concurrent claimants', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.stop('a');
    const claims = [holdClaim(cluster, 'b'), holdClaim(cluster, 'c')];
    cluster.command('b', cluster.register.run(claims[0]!));
    cluster.command('c', cluster.register.run(claims[1]!));
    expect([cluster.primaries, cluster.record.epoch]).toEqual(['b', 3]);
  });

  it('fails if a later epoch begins before the store confirms the claim', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.stop('a');
    const answer = cluster.register.run(holdClaim(cluster, 'b'));
    cluster.promote('c');
    cluster.command('b', answer);
    expect([cluster.primaries, cluster.outputs('b', 'notPromoted')[0]?.obstacle]).toEqual(['c', 'overtaken']);
  });

  it('does not act on a timed-out claim, and claims the next epoch on a retry', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.stop('a');
    const claim = holdClaim(cluster, 'b');
    cluster.register.run(claim);
    cluster.command('b', { type: 'recordFailed', id: claim.id, outcome: 'unknown' } satisfies FailoverCommand);
    expect(cluster.primaries).toBe('');
    expect([cluster.promote('b'), cluster.state('b').currentTerm]).toEqual(['promoted', 4]);
  });

  it('keeps the former primary from committing and from reading', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.isolate('a');
    cluster.promote('b');
    cluster.cut.clear();
    cluster.lose = ({ message }) => message.type === 'appendEntries' && message.term === 3;
    cluster.command('a', { type: 'read', id: 1 });
    expect([cluster.primaries, cluster.outputs('a', 'readable')]).toEqual(['b', []]);
  });
});

describe('promote with force', () => {
  it("makes a stale member the primary, and its log replaces the former primary's", () => {
    const cluster = withStaleBackup();
    expect(cluster.promote('b', true)).toBe('promoted');
    expect(cluster.record).toMatchObject({ epoch: 3, inSync: ['b'], copies: 1, ends: [{ index: 1 }, { index: 2 }] });
    cluster.start('a');
    cluster.advance(TIMEOUT);
    expect([cluster.inSync, cluster.epochs('a')]).toEqual(['ab', [1, 2, 3]]);
  });

  it("removes the epochs that the member missed from the record's `ends`", () => {
    const cluster = withStaleBackup();
    cluster.stop('b');
    for (let restart = 0; restart < 2; restart++) {
      cluster.start('a');
      cluster.promote('a');
    }
    cluster.stop('a');
    cluster.start('b');
    cluster.promote('b', true);
    expect(cluster.record.ends).toEqual([
      { term: 1, index: 1 },
      { term: 2, index: 2 },
    ]);
  });

  it('recreates a record that the store has lost', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.stop('a');
    cluster.register.put(null);
    expect([cluster.promote('b', true), cluster.record.epoch]).toEqual(['promoted', 3]);
  });
});

describe('a handover', () => {
  it('promotes a backup immediately, and keeps all members in sync', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.command('a', { type: 'transfer', id: 1, to: 'c' });
    expect(cluster.outputs('a', 'transferred')).toMatchObject([{ leader: 'c' }]);
    cluster.advance(2 * TIMEOUT);
    expect(cluster.writes.map(({ record }) => record.inSync.join(''))).toEqual(['abc', 'abc']);
  });

  it('does not promote a backup that has since left the in-sync set', () => {
    const cluster = withStaleBackup();
    cluster.receive('b', 'a', { type: 'timeoutNow', term: 2 });
    expect([cluster.primaries, cluster.record.epoch]).toEqual(['', 2]);
  });
});

describe('failover with k of n', () => {
  /** Returns a cluster in which `a` and `b` committed an entry that `c` lacks. `a` is down. */
  function afterCommit(): Cluster {
    const cluster = Cluster.withPrimary('abc', { acks: 1 });
    cluster.cut.add('c');
    cluster.propose('a');
    cluster.stop('a');
    cluster.heal();
    return cluster;
  }

  it('needs n - k + 1 running members to promote a backup', () => {
    const cluster = Cluster.withPrimary('abcd', { acks: 1 });
    cluster.stop('a', 'b');
    expect(cluster.promote('c')).toBe('tooFew');
    cluster.start('b');
    expect(cluster.promote('c')).toBe('promoted');
  });

  it('promotes only a member with the most recent log', () => {
    const cluster = afterCommit();
    cluster.start('a');
    expect([cluster.promote('c'), cluster.record.epoch, cluster.promote('b')]).toEqual(['behind', 2, 'promoted']);
  });

  it('does not promote a member that missed a commit made during the promotion', () => {
    const cluster = Cluster.withPrimary('abc', { acks: 1 });
    cluster.lose = ({ from, to }) => from === 'a' && to === 'c';
    const claim = holdClaim(cluster, 'c');
    expect(cluster.propose('a')()).toBe(true);
    cluster.command('c', cluster.register.run(claim));
    cluster.advance(TIMEOUT);
    expect([cluster.primaries, cluster.outputs('c', 'promoted')]).toEqual(['', []]);
  });

  it('completes only once enough members have persisted the fence', () => {
    const cluster = afterCommit();
    cluster.stalled.add('c');
    cluster.command('b', { type: 'promote', id: 9, force: false });
    cluster.advance(3 * HEARTBEAT);
    expect(cluster.state('b').role).toBe('candidate');
    cluster.heal();
    expect(cluster.primaries).toBe('b');
  });

  it('ignores a fence reply from an earlier epoch', () => {
    const cluster = afterCommit();
    cluster.lose = ({ message }) => message.type === 'fence';
    cluster.command('b', { type: 'promote', id: 9, force: false });
    cluster.until(() => cluster.state('b').role === 'candidate');
    cluster.receive('b', 'c', { type: 'fenceReply', term: 2, granted: true });
    expect(cluster.primaries).toBe('');
  });

  it('is abandoned when a later epoch begins', () => {
    const cluster = afterCommit();
    cluster.lose = ({ message }) => message.type === 'fence';
    cluster.command('b', { type: 'promote', id: 9, force: false });
    cluster.until(() => cluster.state('b').role === 'candidate');
    cluster.receive('b', 'c', { type: 'fenceReply', term: 4, granted: false });
    expect(cluster.outputs('b', 'notPromoted')).toMatchObject([{ id: 9, obstacle: 'overtaken' }]);
  });

  it('a member in a later epoch rejects the fence request', () => {
    const cluster = afterCommit();
    for (const term of [5, 4]) cluster.receive('c', 'a', { type: 'fence', term, lastLogTerm: 2, lastLogIndex: 9 });
    expect(cluster.sent('c', 'fenceReply').slice(-2)).toMatchObject([{ granted: true }, { term: 5, granted: false }]);
  });

  it('does not count a member that has lost its disk', () => {
    const cluster = afterCommit();
    cluster.start('b', []);
    expect([cluster.promote('c'), cluster.record.epoch]).toEqual(['tooFew', 2]);
    cluster.receive('b', 'c', { type: 'fence', term: 3, lastLogTerm: 2, lastLogIndex: 2 });
    expect(cluster.sent('b', 'fenceReply').at(-1)).toMatchObject({ granted: false });
  });
});

describe('a promotion in progress', () => {
  /** Returns a cluster in which `b` is waiting for a reply from `c` at this step of its promotion. */
  function waitingAt(step: 'poll' | 'fence'): Cluster {
    const cluster = Cluster.withPrimary('abc', { acks: 1, ...AUTOMATIC });
    cluster.stop('a');
    cluster.withoutStore.add('c');
    cluster.lose = ({ message }) => message.type === step;
    cluster.until(() => cluster.state('b').promotion?.step === step);
    return cluster;
  }

  it.each(['poll', 'fence'] as const)(
    'completes a promote call made during the %s step, and claims only one epoch',
    (step) => {
      const cluster = waitingAt(step);
      cluster.lose = () => false;
      expect([cluster.promote('b'), cluster.record.epoch]).toEqual(['promoted', 3]);
    },
  );

  it('is abandoned as soon as too many members reject the fence', () => {
    const cluster = waitingAt('fence');
    for (const from of 'ac') cluster.receive('b', from, { type: 'fenceReply', term: 3, granted: false });
    expect(cluster.state('b')).toMatchObject({ role: 'follower', promotion: null });
  });

  it('ignores a fence reply from an unknown peer', () => {
    const cluster = waitingAt('fence');
    cluster.receive('b', 'x', { type: 'fenceReply', term: 9, granted: false });
    expect(cluster.state('b')).toMatchObject({ role: 'candidate', currentTerm: 3 });
  });

  it('ignores a poll reply from an unknown peer', () => {
    const cluster = waitingAt('poll');
    const id = cluster.state('b').store.requests;
    cluster.receive('b', 'x', { type: 'pollReply', id, granted: false, hearsPrimary: true, isPrimary: true });
    expect(cluster.state('b').promotion?.answers).toEqual({});
  });

  it("fails if the member's disk stalls during the claim", () => {
    const cluster = Cluster.withPrimary('ab', { stalledWriteMs: TIMEOUT });
    cluster.stalled.add('b');
    cluster.propose('a');
    cluster.stop('a');
    const claim = holdClaim(cluster, 'b');
    cluster.advance(TIMEOUT);
    cluster.command('b', cluster.register.run(claim));
    cluster.heal();
    expect(cluster.outputs('b', 'notPromoted')).toMatchObject([{ obstacle: 'busy' }]);
  });
});

it('a new cluster with fewer members than `acks` requires commits once all members have an entry', () => {
  const cluster = Cluster.withPrimary('ab', { acks: 3 });
  expect([cluster.record.copies, cluster.propose('a')()]).toEqual([2, true]);
});
