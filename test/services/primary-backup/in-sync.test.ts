import { describe, expect, it } from 'vitest';
import type { MembershipChange } from '../../../src/entries/host.ts';
import { MAX_ENDS } from '../../../src/services/primary-backup/record.ts';
import { membersOf } from '../../raft/script.ts';
import { Cluster, HEARTBEAT, TIMEOUT } from './script.ts';
import type { StoreRequest } from './simulated-store.ts';

/** Long enough for a silent backup to leave the in-sync set, and too short for the primary to step down. */
const LAG = TIMEOUT + 3 * HEARTBEAT;

/**
 * Intercepts store writes, failing them with `outcome` or, if it is `null`, never answering. Runs until the first write
 * and returns it.
 */
function interceptWrite(cluster: Cluster, outcome: 'conflict' | 'unknown' | 'failed' | null): StoreRequest {
  const caught: StoreRequest[] = [];
  cluster.intercept = (request) => {
    if (request.type === 'readRecord') return undefined;
    caught.push(request);
    return outcome === null ? null : { type: 'recordFailed', id: request.id, outcome };
  };
  cluster.until(() => caught.length > 0);
  return caught[0]!;
}

/** Returns a cluster in which the primary `a` is the only in-sync member, and `b` has just reconnected. */
function withReturningBackup(): Cluster {
  const cluster = Cluster.withPrimary('ab');
  cluster.cut.add('b');
  cluster.advance(LAG);
  cluster.heal();
  return cluster;
}

describe('a primary that waits for all in-sync backups', () => {
  it('commits an entry once every in-sync backup has it on disk', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.stalled.add('c');
    const isDone = cluster.propose('a');
    expect(isDone()).toBe(false);
    cluster.heal();
    expect(isDone()).toBe(true);
  });

  it('does not write to the store while the in-sync set is unchanged', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.propose('a');
    cluster.advance(5 * TIMEOUT);
    expect(cluster.writes).toEqual([]);
  });

  it.each(['cut', 'stalled'] as const)(
    'drops a %s backup from the in-sync set after `maxLagMs`, then commits',
    (fault) => {
      const cluster = Cluster.withPrimary('abc');
      cluster[fault].add('c');
      const isDone = cluster.propose('a');
      cluster.advance(TIMEOUT - 2 * HEARTBEAT);
      expect([cluster.inSync, isDone()]).toEqual(['abc', false]);
      cluster.advance(5 * HEARTBEAT);
      expect([cluster.inSync, isDone()]).toEqual(['ab', true]);
      expect(cluster.outputs('a', 'inSync').at(-1)!.members).toEqual(['a', 'b']);
    },
  );

  it('waits for a backup until the store confirms its removal from the in-sync set', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.cut.add('b');
    const isDone = cluster.propose('a');
    const answer = cluster.register.run(interceptWrite(cluster, null));
    cluster.advance(2 * HEARTBEAT);
    expect([cluster.inSync, isDone()]).toEqual(['a', false]);
    cluster.command('a', answer);
    expect(isDone()).toBe(true);
  });

  it('waits for a returning backup before the write that adds it has completed', () => {
    const cluster = withReturningBackup();
    interceptWrite(cluster, null);
    cluster.cut.add('b');
    const isDone = cluster.propose('a');
    cluster.advance(2 * TIMEOUT);
    expect([cluster.inSync, isDone()]).toEqual(['a', false]);
  });

  it('records a backup as in sync only once it has every committed entry', () => {
    const cluster = withReturningBackup();
    cluster.until(() => cluster.state('a').office!.lags['b']!.since > cluster.now - 1);
    cluster.advance(1);
    cluster.stalled.add('b');
    expect(cluster.propose('a')()).toBe(true);
    cluster.until(() => cluster.state('a').office!.next !== null || cluster.inSync === 'ab');
    cluster.advance(2 * HEARTBEAT);
    expect(cluster.inSync).toBe('a');
    cluster.heal();
    expect(cluster.inSync).toBe('ab');
  });

  it('does not wait for a backup that is far behind', () => {
    const cluster = withReturningBackup();
    cluster.stalled.add('b');
    for (let round = 0; round < 4; round++) {
      expect(cluster.propose('a')()).toBe(true);
      cluster.advance(0.8 * TIMEOUT);
      cluster.heal();
      cluster.stalled.add('b');
      if (round === 0) cluster.propose('a');
    }
    expect(cluster.inSync).toBe('a');
  });

  it('stops committing rather than go below `minInSync`, and resumes when a backup returns', () => {
    const cluster = Cluster.withPrimary('abc', { minInSync: 2 });
    cluster.cut.add('c');
    cluster.advance(LAG);
    cluster.cut.add('b');
    const isDone = cluster.propose('a');
    cluster.advance(LAG);
    expect([cluster.inSync, isDone()]).toEqual(['ab', false]);
    cluster.cut.delete('c');
    cluster.advance(5 * HEARTBEAT);
    expect([cluster.inSync, isDone()]).toEqual(['ac', true]);
  });

  it('answers a read only when the whole in-sync set has confirmed it', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.cut.add('c');
    cluster.command('a', { type: 'read', id: 1 });
    expect(cluster.outputs('a', 'readable')).toEqual([]);
    cluster.advance(LAG);
    expect(cluster.outputs('a', 'readable')).toHaveLength(1);
  });
});

describe('an unconfirmed write of the epoch record', () => {
  it.each(['unknown', 'conflict'] as const)(
    'makes commits wait for both the old and the new in-sync set (write outcome: `%s`)',
    (outcome) => {
      const cluster = withReturningBackup();
      const late = interceptWrite(cluster, outcome);
      cluster.cut.add('b');
      const isDone = cluster.propose('a');
      const reads = cluster.outputs('a', 'readRecord').length;
      cluster.advance(LAG);
      expect(cluster.outputs('a', 'readRecord').length).toBeGreaterThan(reads);
      expect(isDone()).toBe(false);
      cluster.register.run(late);
      expect(cluster.inSync).toBe('ab');
    },
  );

  it('is retried, so that the first attempt can no longer succeed', () => {
    const cluster = withReturningBackup();
    const late = interceptWrite(cluster, 'unknown');
    cluster.heal();
    cluster.cut.add('b');
    const isDone = cluster.propose('a');
    cluster.until(isDone);
    expect(cluster.register.run(late)).toMatchObject({ outcome: 'conflict' });
    expect(cluster.inSync).toBe('a');
  });

  it('takes effect once a read shows that it succeeded', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.cut.add('b');
    const isDone = cluster.propose('a');
    cluster.register.run(interceptWrite(cluster, 'conflict'));
    cluster.advance(2 * HEARTBEAT);
    expect([cluster.primaries, isDone()]).toEqual(['a', true]);
  });

  it('no longer blocks commits once it is known to have failed', () => {
    const cluster = withReturningBackup();
    interceptWrite(cluster, 'failed');
    cluster.withoutStore.add('a');
    cluster.cut.add('b');
    const isDone = cluster.propose('a');
    cluster.advance(2 * HEARTBEAT);
    expect(isDone()).toBe(true);
  });

  it('is not confirmed by the response to another request', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.cut.add('b');
    const isDone = cluster.propose('a');
    const write = interceptWrite(cluster, null);
    cluster.command('a', { ...cluster.register.run(write), id: write.id - 1 });
    expect(isDone()).toBe(false);
  });
});

describe('a primary that cannot reach the store', () => {
  it('keeps committing while its in-sync backups respond', () => {
    const cluster = Cluster.withPrimary('abc', { failover: 'automatic' });
    cluster.withoutStore.add('a');
    cluster.advance(10 * TIMEOUT);
    expect([cluster.propose('a')(), cluster.record.epoch]).toEqual([true, 2]);
  });

  it('cannot shrink the in-sync set, and eventually steps down', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.withoutStore.add('a');
    cluster.cut.add('c');
    const isDone = cluster.propose('a');
    cluster.advance(5 * TIMEOUT);
    expect([cluster.inSync, isDone(), cluster.primaries]).toEqual(['abc', false, '']);
  });

  it('steps down when it reconnects and reads that it has a successor', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.isolate('a');
    cluster.promote('b');
    cluster.withoutStore.clear();
    cluster.advance(TIMEOUT);
    expect(cluster.state('a')).toMatchObject({ role: 'follower', currentTerm: 3 });
    expect(cluster.record).toMatchObject({ epoch: 3, primary: 'b' });
  });
});

describe('a store that has lost data', () => {
  it('has its epoch record rewritten by the primary', () => {
    const cluster = Cluster.withPrimary('ab');
    const { record } = cluster;
    cluster.register.put(null);
    cluster.advance(LAG);
    expect(cluster.record).toEqual(record);
  });

  it('receives the latest record again after rolling back to an earlier epoch', () => {
    const cluster = Cluster.withPrimary('ab');
    const old = cluster.record;
    cluster.stop('a');
    cluster.promote('b');
    const { record } = cluster;
    cluster.register.put(old);
    cluster.advance(LAG);
    expect(cluster.record).toEqual(record);
  });

  it('is not repaired by an isolated former primary', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.isolate('a');
    const isDone = cluster.propose('a');
    cluster.promote('b');
    cluster.withoutStore.clear();
    cluster.withoutStore.add('b');
    cluster.register.put(null);
    cluster.advance(5 * TIMEOUT);
    expect([cluster.register.record, isDone()]).toEqual([null, false]);
  });

  it('blocks promotion in an existing cluster while the record is missing', () => {
    const cluster = Cluster.withPrimary('ab', { failover: 'automatic' });
    cluster.stop('a');
    cluster.register.put(null);
    cluster.advance(5 * TIMEOUT);
    expect([cluster.promote('b'), cluster.primaries]).toEqual(['noRecord', '']);
  });

  it('does not cause an epoch number to be reused after a rollback', () => {
    const cluster = Cluster.withPrimary('ab');
    const old = cluster.record;
    cluster.command('a', { type: 'transfer', id: 1, to: 'b' });
    cluster.stop('b');
    cluster.register.put(old);
    cluster.promote('a', true);
    expect(cluster.state('a').currentTerm).toBe(4);
  });
});

describe('a backup that leaves', () => {
  it('is dropped from the in-sync set immediately', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.command('b', { type: 'leave', id: 1 });
    expect(cluster.outputs('b', 'left')).toEqual([{ type: 'left', id: 1 }]);
    cluster.stop('b');
    const isDone = cluster.propose('a');
    cluster.advance(1);
    expect([cluster.inSync, isDone()]).toEqual(['a', true]);
  });

  it.each([0, 3, 8])(
    'does not rejoin the in-sync set before restarting, even after answering %i more heartbeats',
    (heartbeats) => {
      const cluster = Cluster.withPrimary('ab');
      cluster.command('b', { type: 'leave', id: 1 });
      cluster.advance(heartbeats * HEARTBEAT);
      cluster.stop('b');
      cluster.advance(5 * TIMEOUT);
      expect(cluster.writes.map(({ record }) => record.inSync)).toEqual([['a']]);
      cluster.start('b');
      cluster.advance(5 * HEARTBEAT);
      expect(cluster.inSync).toBe('ab');
    },
  );
});

describe('a primary that waits for k backups', () => {
  it('commits with any k acknowledgements, and drops no backup from the in-sync set', () => {
    const cluster = Cluster.withPrimary('abcd', { acks: 2 });
    cluster.cut.add('b');
    expect(cluster.propose('a')()).toBe(true);
    cluster.advance(5 * TIMEOUT);
    expect(cluster.record).toMatchObject({ inSync: ['a', 'b', 'c', 'd'], copies: 3 });
  });

  it('commits nothing with fewer than k acknowledgements', () => {
    const cluster = Cluster.withPrimary('abcd', { acks: 2 });
    cluster.cut.add('b').add('c');
    const isDone = cluster.propose('a');
    cluster.advance(5 * TIMEOUT);
    expect(isDone()).toBe(false);
  });
});

describe('the epoch record', () => {
  it('lists the last index of an epoch once a later epoch has committed', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.propose('a', 3);
    cluster.stop('a');
    cluster.promote('b');
    expect(cluster.record.start).toEqual({ term: 3, index: 6 });
    expect(cluster.record.ends).toEqual([
      { term: 1, index: 1 },
      { term: 2, index: 5 },
    ]);
  });

  it('keeps the last index of only the latest MAX_ENDS epochs', () => {
    const cluster = Cluster.withPrimary('a');
    for (let restart = 0; restart < MAX_ENDS + 5; restart++) {
      cluster.start('a');
      cluster.promote('a');
    }
    const { ends, epoch } = cluster.record;
    expect(ends.map(({ term }) => term)).toEqual(Array.from({ length: MAX_ENDS }, (_, i) => epoch - MAX_ENDS + i));
  });
});

describe('a membership change', () => {
  const change = (cluster: Cluster, wanted: MembershipChange): void =>
    cluster.command('a', { type: 'changeMembers', id: 1, change: wanted });
  const voters = (cluster: Cluster, id = 'a'): string =>
    cluster
      .state(id)
      .configurations.at(-1)!
      .configuration.voters.map((voter) => voter.id)
      .join('');

  it('adds a new voter to the in-sync set, but not a learner', () => {
    const cluster = Cluster.withPrimary('ab');
    for (const id of 'cd') cluster.start(id);
    change(cluster, { type: 'set', voters: membersOf(['a', 'b', 'c']), learners: membersOf(['d']) });
    cluster.advance(TIMEOUT);
    expect(cluster.inSync).toBe('abc');
  });

  it('removes a backup from the epoch record before removing it from the voters', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.withoutStore.add('a');
    change(cluster, { type: 'remove', member: 'c' });
    cluster.advance(TIMEOUT);
    expect([cluster.inSync, voters(cluster)]).toEqual(['abc', 'abc']);
    cluster.heal();
    cluster.advance(TIMEOUT);
    expect([cluster.inSync, voters(cluster)]).toEqual(['ab', 'ab']);
  });

  it('does not shrink the in-sync set while a remaining backup lacks entries from earlier epochs', () => {
    const cluster = Cluster.withPrimary('cab', { acks: 1 });
    cluster.lose = ({ to, message }) => to === 'b' && message.type === 'appendEntries';
    cluster.propose('c');
    cluster.stop('c');
    cluster.start('a');
    cluster.promote('a');
    change(cluster, { type: 'remove', member: 'c' });
    cluster.advance(3 * HEARTBEAT);
    expect([cluster.primaries, cluster.inSync]).toEqual(['a', 'abc']);
  });

  it('removes no backup while a write that adds it to the in-sync set may still succeed', () => {
    const cluster = withReturningBackup();
    interceptWrite(cluster, 'unknown');
    change(cluster, { type: 'remove', member: 'b' });
    cluster.advance(TIMEOUT);
    expect(voters(cluster)).toBe('ab');
  });

  it('removes the primary only when a backup is in sync', () => {
    const cluster = withReturningBackup();
    change(cluster, { type: 'remove', member: 'a' });
    expect(voters(cluster)).toBe('ab');
    cluster.advance(TIMEOUT);
    expect([cluster.primaries, cluster.inSync]).toEqual(['b', 'b']);
  });

  it('does not count an in-sync former voter as a possible successor', () => {
    const cluster = Cluster.withPrimary('bac', { minInSync: 2 });
    cluster.cut.add('c');
    cluster.advance(LAG);
    cluster.command('b', {
      type: 'changeMembers',
      id: 1,
      change: { type: 'add', member: { id: 'b', address: null }, as: 'learner' },
    });
    change(cluster, { type: 'remove', member: 'a' });
    cluster.advance(TIMEOUT);
    expect([cluster.primaries, cluster.inSync, voters(cluster)]).toEqual(['a', 'ab', 'ac']);
  });

  it('keeps the last backup in the in-sync set while the primary is being removed', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.cut.add('b');
    change(cluster, { type: 'remove', member: 'a' });
    cluster.advance(LAG);
    expect(cluster.inSync).toBe('ab');
  });

  it.each([{ minInSync: 2 }, { acks: 1 }])(
    'replaces all members without ever reducing the number of copies (options: %o)',
    (options) => {
      const cluster = Cluster.withPrimary('ab', options);
      for (const id of 'cd') cluster.start(id);
      change(cluster, { type: 'set', voters: membersOf(['c', 'd']), learners: [] });
      cluster.advance(2 * TIMEOUT);
      cluster.stop('a', 'b');
      expect([cluster.inSync, cluster.propose(cluster.primaries)()]).toEqual(['cd', true]);
      expect(Math.min(...cluster.writes.map(({ record }) => record.copies))).toBe(2);
    },
  );

  it('requires no more copies than there are remaining voters', () => {
    const cluster = Cluster.withPrimary('ab', { minInSync: 2 });
    change(cluster, { type: 'remove', member: 'a' });
    cluster.stop('a');
    cluster.start('b');
    expect([cluster.promote('b'), cluster.inSync, cluster.propose('b')()]).toEqual(['promoted', 'b', true]);
  });
});

it('a primary steps down when the record gives its own epoch to another member', () => {
  const cluster = Cluster.withPrimary('ab');
  cluster.register.put({ ...cluster.record, primary: 'b' });
  cluster.until(() => cluster.primaries === '');
  expect(cluster.writes).toEqual([]);
});

it('a backup ignores a `leaving` message from another backup', () => {
  const cluster = Cluster.withPrimary('abc');
  cluster.receive('b', 'c', { type: 'leaving' });
  cluster.advance(2 * HEARTBEAT);
  expect(cluster.inSync).toBe('abc');
});

describe('a primary that was paused', () => {
  function pause(cluster: Cluster, ms: number): void {
    cluster.now += ms;
    cluster.step('a', { type: 'wake' });
  }

  it('keeps backups in the in-sync set when it has not yet read their replies', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.cut.add('a');
    cluster.advance(2 * HEARTBEAT);
    pause(cluster, LAG);
    cluster.heal();
    cluster.advance(LAG);
    expect(cluster.writes).toEqual([]);
  });

  it('drops only the departing backup if `leaving` is the first message after the pause', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.cut.add('a');
    cluster.advance(2 * HEARTBEAT);
    cluster.now += LAG;
    cluster.receive('a', 'c', { type: 'leaving' });
    cluster.heal();
    expect(cluster.inSync).toBe('ab');
  });

  it('still drops a stalled backup, though all its timers are late', () => {
    const cluster = Cluster.withPrimary('abc');
    cluster.stalled.add('c');
    cluster.propose('a');
    for (let pauses = 0; pauses < 12; pauses++) pause(cluster, 3 * HEARTBEAT);
    expect(cluster.inSync).toBe('ab');
  });

  it('waits one more round for replies before treating silent members as down', () => {
    const cluster = Cluster.withPrimary('ab');
    cluster.start('a');
    cluster.cut.add('a');
    cluster.until(() => cluster.state('a').promotion?.step === 'poll');
    pause(cluster, 3 * HEARTBEAT);
    expect(cluster.primaries).toBe('');
    pause(cluster, 3 * HEARTBEAT);
    expect(cluster.primaries).toBe('a');
  });
});
