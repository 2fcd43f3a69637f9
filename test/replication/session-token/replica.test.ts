import { describe, expect, it } from 'vitest';
import {
  parseToken,
  positionsOf,
  Session,
  SessionReplica,
  type Position,
  type SessionReplicaOptions,
} from '../../../src/entries/session-token.ts';
import { defineState, map, type Replica } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { StateCluster } from '../state/cluster.ts';

/** A replica whose position the test sets. */
class Shard {
  readonly clock = new VirtualClock();
  readonly sessions: SessionReplica;
  #position: Position;
  #listener = (): void => {};

  constructor(position: Position, options: Partial<SessionReplicaOptions> = {}) {
    this.#position = position;
    this.sessions = new SessionReplica({
      positions: () => ({ s: this.#position }),
      onChange: (listener) => {
        this.#listener = listener;
        return () => (this.#listener = () => {});
      },
      clock: this.clock,
      ...options,
    });
  }

  move(epoch: number, index: number): void {
    this.#listener(); // a real log notifies listeners before it advances its index
    this.#position = { epoch, index };
  }
}

const seen = (epoch: number, index: number): string => `1:s=${epoch}.${index}`;

describe('SessionReplica', () => {
  it('serves a call immediately if it has reached the token, and returns its position', async () => {
    const { sessions } = new Shard({ epoch: 1, index: 5 });
    await expect(sessions.run('', () => 'new')).resolves.toEqual({ value: 'new', token: seen(1, 5) });
    await expect(sessions.run(seen(1, 5), () => 'same')).resolves.toMatchObject({ value: 'same' });
  });

  it('treats a missing token as a new session', async () => {
    const { sessions } = new Shard({ epoch: 1, index: 5 });
    await expect(sessions.run(undefined, () => 1)).resolves.toMatchObject({ value: 1 });
  });

  it("waits until it reaches the token's position", async () => {
    const shard = new Shard({ epoch: 1, index: 5 });
    const answer = shard.sessions.run(seen(1, 6), () => 'here');
    expect(shard.sessions.waiting).toBe(1);
    shard.move(1, 6);
    await expect(answer).resolves.toEqual({ value: 'here', token: seen(1, 6) });
    expect(shard.sessions.waiting).toBe(0);
  });

  it('times out with `replica-behind` and its position if the token stays ahead', async () => {
    const shard = new Shard({ epoch: 1, index: 5 });
    let called = false;
    const answer = shard.sessions.run(seen(1, 900), () => (called = true));
    const failure = expect(answer).rejects.toMatchObject({
      code: 'replica-behind',
      outcome: 'failed',
      shard: 's',
      position: { epoch: 1, index: 5 },
      needed: { epoch: 1, index: 900 },
    });
    shard.clock.advance(1000);
    await failure;
    expect(called).toBe(false);
  });

  it("serves a token from an earlier epoch immediately, even if the token's index is higher", async () => {
    const { sessions } = new Shard({ epoch: 2, index: 50 });
    await expect(sessions.run(seen(1, 900), () => 1)).resolves.toMatchObject({ value: 1 });
  });

  it('responds only after `flush`, with a token that covers only flushed writes', async () => {
    let flushed = (): void => {};
    const flush = (): Promise<void> => new Promise((resolve) => (flushed = resolve));
    const shard = new Shard({ epoch: 1, index: 5 }, { flush });
    let isAnswered = false;
    const answer = shard.sessions.run('', () => shard.move(1, 6)).finally(() => (isAnswered = true));
    await shard.clock.run(10);
    expect(isAnswered).toBe(false);
    shard.move(1, 7);
    flushed();
    await expect(answer).resolves.toMatchObject({ token: seen(1, 6) });
  });

  it("delays a call whose token has a later epoch, even if the token's index is lower", async () => {
    const shard = new Shard({ epoch: 1, index: 900 });
    const answer = shard.sessions.run(seen(2, 50), () => 1);
    expect(shard.sessions.waiting).toBe(1);
    shard.move(2, 50);
    await answer;
  });

  it("rejects with `session-lost` only if the token's index exceeds the last index of its epoch", async () => {
    const { sessions } = new Shard(
      { epoch: 2, index: 900 },
      { endOf: (_shard, epoch) => (epoch === 1 ? 700 : undefined) },
    );
    await expect(sessions.run(seen(1, 701), () => 1)).rejects.toMatchObject({ code: 'session-lost' });
    await expect(sessions.run(seen(1, 700), () => 1)).resolves.toMatchObject({ value: 1 });
  });

  it('ignores shards in the token that it does not host', async () => {
    const { sessions } = new Shard({ epoch: 1, index: 5 });
    await expect(sessions.run('1:constructor=9.9;other=9.9', () => 1)).resolves.toMatchObject({ value: 1 });
  });

  it('rejects with `overloaded` beyond `maxWaiting` waiting calls', async () => {
    const shard = new Shard({ epoch: 1, index: 5 }, { maxWaiting: 1 });
    const first = shard.sessions.run(seen(1, 6), () => 1);
    await expect(shard.sessions.run(seen(1, 6), () => 1)).rejects.toMatchObject({ code: 'overloaded' });
    shard.move(1, 6);
    await first;
  });

  it('rejects a waiting call on abort, and all calls on close', async () => {
    const { sessions } = new Shard({ epoch: 1, index: 5 });
    const controller = new AbortController();
    const given = expect(sessions.run(seen(1, 6), () => 1, controller)).rejects.toThrow('enough');
    const open = expect(sessions.run(seen(1, 6), () => 1)).rejects.toMatchObject({ code: 'closed' });
    controller.abort(new Error('enough'));
    await given;
    sessions.close();
    await open;
    await expect(sessions.run('', () => 1)).rejects.toMatchObject({ code: 'closed' });
  });
});

const store = defineState(
  { values: map<string, number>() },
  { put: ({ values }, key: string, value: number) => void values.set(key, value) },
  { get: ({ values }, key: string) => values.get(key) },
);

describe('the response token', () => {
  const many = (count: number): Record<string, Position> =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`s${i}`, { epoch: 0, index: 1 }]));
  const tokenOf = async (sent: string, options: Partial<SessionReplicaOptions>): Promise<string> =>
    (await new Shard({ epoch: 1, index: 5 }, options).sessions.run(sent, () => {})).token;
  const isRetired = (shard: string): boolean => shard.startsWith('old');

  it("marks the session's retired shards, and omits shards hosted elsewhere", async () => {
    expect(await tokenOf('1:old=0.3;other=0.3', { isRetired })).toBe('1:s=1.5;old=00.0');
  });

  it('omits a shard that the request token already marks as retired', async () => {
    expect(await tokenOf('1:s=1.5;old=00.0', { isRetired })).toBe('1:s=1.5');
  });

  it('keeps the position of a shard that the replica still has', async () => {
    expect(await tokenOf('1:s=1.5', { isRetired: () => true })).toBe('1:s=1.5');
  });

  it('marks only as many retired shards as fit in `maxTokenBytes`', async () => {
    expect(await tokenOf('1:old1=0.3;old2=0.3', { isRetired, maxTokenBytes: 17 })).toBe('1:s=1.5;old1=00.0');
  });

  it('marks only as many retired shards as fit within the 1000-shard limit', async () => {
    const token = await tokenOf('1:old1=0.3;old2=0.3', { isRetired, positions: () => many(999) });
    expect(Object.keys(parseToken(token))).toHaveLength(1000);
  });

  it.each<[string, Partial<SessionReplicaOptions>]>([
    ['maxTokenBytes is 6', { maxTokenBytes: 6 }],
    ['1001 shards', { positions: () => many(1001) }],
  ])('is never truncated: the call is rejected without running (%s)', async (problem, options) => {
    let calls = 0;
    await expect(new Shard({ epoch: 1, index: 5 }, options).sessions.run('', () => calls++)).rejects.toMatchObject({
      code: 'token-too-large',
      outcome: 'failed',
      message: expect.stringContaining(problem),
    });
    expect(calls).toBe(0);
  });

  it('fails the call with an unknown outcome if it grows too long during the call', async () => {
    const shard = new Shard({ epoch: 1, index: 9 }, { maxTokenBytes: 7 });
    const run = shard.sessions.run('', () => shard.move(1, 10));
    await expect(run).rejects.toMatchObject({ code: 'token-too-large', outcome: 'unknown' });
  });
});

describe('a session on members of a Raft cluster', () => {
  it('reads its own latest write from every follower', async () => {
    const cluster = await StateCluster.start(store);
    const sessionsOf = (replica: Replica<typeof store>): SessionReplica =>
      new SessionReplica({ ...positionsOf(replica), clock: cluster.clock });
    const leader = cluster.leader!;
    const followers = [...cluster.replicas.values()].filter((replica) => replica !== leader);
    const session = new Session();
    for (let value = 1; value <= 5; value++) {
      const written = await cluster.settled(sessionsOf(leader).run(session.token, () => leader.state.put('a', value)));
      session.receive(written.token);
      for (const follower of followers) {
        const read = await cluster.settled(sessionsOf(follower).run(session.token, () => follower.local.get('a')));
        expect(read.value).toBe(value);
        session.receive(read.token);
      }
    }
  });

  it('reads its own write on a follower that gets the result before applying the entry', async () => {
    const { cluster, late } = await StateCluster.startWithLateFollower(store);
    const sessions = new SessionReplica({ ...positionsOf(late), clock: cluster.clock });
    const written = sessions.run('', () => late.state.put('a', 1));
    const read = written.then(({ token }) => sessions.run(token, () => late.local.get('a')));
    expect((await cluster.settled(read)).value).toBe(1);
  });
});

it("`SessionReplica` resumes a waiting call after reaching the token's position in several steps", async () => {
  const shard = new Shard({ epoch: 1, index: 5 });
  const answer = shard.sessions.run(seen(1, 7), () => 'read');
  for (const index of [6, 7]) {
    shard.move(1, index);
    await shard.clock.run(1);
  }
  expect(shard.sessions.waiting).toBe(0);
  await answer;
});

it('a waiting call runs instead of timing out if the replica caught up without signalling it', async () => {
  const clock = new VirtualClock();
  const status = { appliedIndex: 1 };
  using replica = new SessionReplica({ ...positionsOf({ status: () => status, onApplied: () => () => {} }), clock });
  const answer = replica.run('1:state=0.2', () => 'made');
  status.appliedIndex = 2;
  await clock.run(1000);
  expect(await answer).toEqual({ value: 'made', token: '1:state=0.2' });
});

it('`SessionReplica` lets a session drop a shard only if the response marks that shard as covered', async () => {
  const position = { epoch: 0, index: 5 };
  const omitted = { covered: { ...position, isCovered: true }, needed: position };
  const { sessions } = new Shard(position, {
    positions: (shards) => ({ s: position, ...(shards.length > 0 && omitted) }),
  });
  const session = new Session();
  session.receive('1:covered=0.3;needed=0.3');
  session.receive((await sessions.run(session.token, () => {})).token);
  expect(session.token).toBe('1:needed=0.3;s=0.5');
});

it('`SessionReplica` does not echo a shard that the request token already marks as covered', async () => {
  const position = { epoch: 0, index: 5 };
  const omitted = { old: { ...position, isCovered: true } };
  const { sessions } = new Shard(position, {
    positions: (shards) => ({ s: position, ...(shards.length > 0 && omitted) }),
  });
  expect((await sessions.run('1:old=00.3', () => {})).token).toBe('1:s=0.5');
});

it('`SessionReplica` rejects a session whose write is lost, instead of waiting for it', async () => {
  const [clock, position] = [new VirtualClock(), { epoch: 0, index: 2, isLost: true }];
  const { sessions } = new Shard(position, { positions: () => ({ s: position }), clock });
  await expect(Promise.all([sessions.run('1:s=0.3', () => {}), clock.run(10_000)])).rejects.toMatchObject({
    code: 'session-lost',
  });
});
