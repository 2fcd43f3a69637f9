import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { emptyContext, encodeContext, type CausalContext } from '../../../src/entries/clock.ts';
import { seededRandom, type QuorateError } from '../../../src/entries/core.ts';
import { MergeState, set } from '../../../src/entries/merge.ts';
import { SessionReplica } from '../../../src/entries/session-token.ts';
import { encodeDelta } from '../../../src/replication/merge/delta-codec.ts';
import { EarlyDeltas, MAX_EARLY_RANGES } from '../../../src/replication/merge/replica/early-deltas.ts';
import { ForgottenRuns } from '../../../src/replication/merge/replica/forgotten-runs.ts';
import type { MergeMessage, TransferPart } from '../../../src/replication/merge/replica/messages.ts';
import { ACTORS_PER_RANGE, MAX_REMOVALS, Removals } from '../../../src/replication/merge/replica/removals.ts';
import {
  IncomingTransfers,
  MAX_RESUME_POINTS,
  OutgoingTransfers,
  PART_OVERHEAD_BYTES,
  DROPPED_BACKOFF_MS,
} from '../../../src/replication/merge/replica/transfers.ts';
import { RETIREMENTS } from '../../../src/replication/merge/retired.ts';
import { MAX_FORGOTTEN, MergeStore } from '../../../src/replication/merge/store.ts';
import { Group, type Replica } from './group.ts';

const NO_CHANGES = encodeDelta({ context: emptyContext(), entries: [] });

/** Returns an empty, non-final transfer part. */
function emptyPart(number: number, transfer = 't'): TransferPart {
  return { transfer, number, isLast: false, delta: NO_CHANGES, after: encodeContext(emptyContext()) };
}

describe('incoming transfers', () => {
  /** Adds the parts to a buffer with capacity for four empty parts. Returns the peers whose transfers were dropped. */
  function droppedOf(parts: readonly (readonly [string, TransferPart])[]): string[] {
    const incoming = new IncomingTransfers(4 * (NO_CHANGES.length + PART_OVERHEAD_BYTES));
    return parts.flatMap(([peer, part]) => {
      incoming.add(peer, part);
      return incoming.dropIfFull() ?? [];
    });
  }

  const partsOf = (peer: string, length: number, transfer?: string): (readonly [string, TransferPart])[] =>
    Array.from({ length }, (_, number) => [peer, emptyPart(number, transfer)]);

  it('are kept up to the byte limit', () => {
    expect(droppedOf(partsOf('a', 4))).toEqual([]);
  });

  it('are dropped beyond the byte limit, even if their parts are empty', () => {
    expect(droppedOf(partsOf('a', 5))).toEqual(['a']);
  });

  it('share one byte limit, beyond which the largest transfer is dropped', () => {
    expect(droppedOf([...partsOf('a', 3), ...partsOf('b', 4)])).toEqual(['a']);
  });

  it('no longer count towards the limit once complete', () => {
    const last = { ...emptyPart(4), isLast: true };
    expect(droppedOf([...partsOf('a', 4), ['a', last], ...partsOf('b', 4)])).toEqual([]);
  });

  it('no longer count towards the limit once their peer starts a new transfer', () => {
    expect(droppedOf([...partsOf('a', 4), ...partsOf('a', 4, 'next')])).toEqual([]);
  });

  it('are ignored from a peer whose transfer was just dropped', () => {
    expect(droppedOf([...partsOf('a', 5), ...partsOf('a', 5, 'next')])).toEqual(['a']);
  });
});

describe('a replica whose peer sends an endless transfer', () => {
  const ids = ['a', 'b', 'faulty'];

  async function start(): Promise<{ group: Group; a: Replica; problems: QuorateError[]; begun: number[] }> {
    const group = new Group();
    const a = await group.open('a', ids, { maxIncomingBytes: 10_000 });
    await group.open('b', ids);
    const problems: QuorateError[] = [];
    a.on('problem', (error) => problems.push(error));
    const begun: number[] = [];
    const channel = group.network.transport('faulty').channel('merge');
    const after = encodeContext({ vector: { 'faulty~00000000': 1 }, beyond: {} });
    channel.listen({
      message(from, value) {
        const message = value as MergeMessage;
        if (from !== 'a') return;
        if (message.type === 'compare') channel.send('a', { type: 'delta', delta: NO_CHANGES, rest: null, after });
        if (message.type !== 'fetch') return;
        if (message.next === undefined) begun.push(group.clock.now());
        channel.send('a', { type: 'part', ...emptyPart(message.next?.number ?? 0) });
      },
    });
    await group.until(() => problems.length > 0);
    return { group, a, problems, begun };
  }

  it('emits a `too-large` problem that names `maxIncomingBytes`, its value and the remedy', async () => {
    const { problems } = await start();
    expect(problems.map(({ code }) => code)).toEqual(['too-large']);
    expect(problems[0]!.message).toMatch(/"faulty".*maxIncomingBytes is 10000.*raise maxIncomingBytes/);
  });

  it('counts the dropped transfer in its status', async () => {
    const { a } = await start();
    expect(a.status()).toMatchObject({ droppedTransfers: 1, failed: null });
  });

  it('backs off before fetching from the faulty peer again', async () => {
    const { group, begun } = await start();
    await group.until(() => begun.length === 2);
    expect(begun[1]! - begun[0]!).toBeGreaterThanOrEqual(DROPPED_BACKOFF_MS);
  });

  it('still catches up from healthy peers', async () => {
    const { group, a } = await start();
    const b = group.replicas.get('b')!;
    group.lossRate = 1;
    b.data.tags.add('lost');
    await b.flush();
    group.lossRate = 0;
    b.data.tags.add('next');
    await group.clock.run(10);
    expect(Array.from(a.data.tags)).toEqual(['lost', 'next']);
  });
});

describe('a replica that is more than `maxIncomingBytes` behind', () => {
  async function start(): Promise<{ group: Group; b: Replica; token: string }> {
    const group = new Group();
    group.maxMessageBytes = 12_288;
    const a = await group.open('a', ['a', 'b']);
    const { token } = await new SessionReplica(a).run('', () => {
      for (let i = 0; i < 100; i++) a.data.tags.add(String(i).padEnd(1000, '.'));
    });
    await group.clock.run(10);
    const b = await group.open('b', ['a', 'b'], { maxIncomingBytes: 50_000 });
    await group.settled(new Promise((resolve) => b.on('problem', resolve)));
    return { group, b, token };
  }

  it('merges no part of the dropped transfer', async () => {
    const { group, b } = await start();
    await group.clock.run(2 * DROPPED_BACKOFF_MS);
    expect(b.data.tags.size).toBe(0);
  });

  function watchWarnings(): string[] {
    const printed: string[] = [];
    const spy = vi.spyOn(process, 'emitWarning').mockImplementation((message) => void printed.push(String(message)));
    onTestFinished(() => spy.mockRestore());
    return printed;
  }

  it('emits no process warning if it has a `problem` listener', async () => {
    const printed = watchWarnings();
    await start();
    expect(printed).toEqual([]);
  });

  it('emits throttled process warnings if it has no `problem` listener', async () => {
    const printed = watchWarnings();
    const { group, b } = await start();
    b.removeAllListeners('problem');
    await group.until(() => b.status().droppedTransfers === 3);
    expect(printed[0]).toContain('maxIncomingBytes is 50000');
    expect(printed.length).toBeLessThan(3);
  });

  it('rejects a read from a session that depends on values the replica has not received', async () => {
    const { group, b, token } = await start();
    const sessions = new SessionReplica({ positions: b.positions, onChange: b.onChange, clock: group.clock });
    const read = vi.fn();
    await group.rejection(sessions.run(token, read));
    expect(read).not.toHaveBeenCalled();
  });

  it('catches up when it is opened with a higher limit', async () => {
    const { group } = await start();
    await group.close('b');
    const b = await group.open('b', ['a', 'b'], { maxIncomingBytes: 200_000 });
    await group.clock.run(1000);
    expect(b.data.tags.size).toBe(100);
  });
});

it.each([0, 1.5, NaN, '1 GiB'])('maxIncomingBytes cannot be %s', async (value) => {
  const opened = new Group().open('a', ['a'], { maxIncomingBytes: value as number });
  await expect(opened).rejects.toMatchObject({ code: 'invalid-option', option: 'maxIncomingBytes' });
});

/** Returns a context with the first event of each of `actors` actors. */
function eventsOf(actors: number): CausalContext {
  return { vector: Object.fromEntries(Array.from({ length: actors }, (_, i) => [`run${i}`, 1])), beyond: {} };
}

describe('an out-of-order delta', () => {
  function waitingFor(runs: number): { store: MergeStore; early: EarlyDeltas } {
    const store = new MergeStore();
    const early = new EarlyDeltas(store);
    early.add('a', eventsOf(runs), { context: emptyContext(), entries: [] });
    return { store, early };
  }

  it.each([
    { runs: MAX_EARLY_RANGES, merges: 1 },
    { runs: MAX_EARLY_RANGES + 1, merges: 0 },
  ])('is buffered only up to `MAX_EARLY_RANGES` dependency ranges: $runs', ({ runs, merges }) => {
    const { store, early } = waitingFor(runs);
    store.merge({ context: eventsOf(runs), entries: [] });
    const merge = vi.fn();
    early.release(merge);
    expect(merge).toHaveBeenCalledTimes(merges);
  });

  it('is merged in the same pass as a dependency that arrived after it', () => {
    const store = new MergeStore();
    const early = new EarlyDeltas(store);
    for (const runs of [3, 2, 1]) early.add('a', eventsOf(runs), { context: eventsOf(runs + 1), entries: [] });
    store.merge({ context: eventsOf(1), entries: [] });
    const merge = vi.fn((delta: Parameters<MergeStore['merge']>[0]) => void store.merge(delta));
    early.release(merge);
    expect(merge).toHaveBeenCalledTimes(3);
  });

  it('is fetched instead if its dependencies exceed `MAX_EARLY_RANGES`', () => {
    const { early } = waitingFor(MAX_EARLY_RANGES + 1);
    early.release(() => {});
    expect(early.takePeerToAsk()).toBe('a');
  });
});

it.each([
  { actors: ACTORS_PER_RANGE * MAX_REMOVALS, isRemembered: true },
  { actors: ACTORS_PER_RANGE * (MAX_REMOVALS + 100), isRemembered: false },
])('the removal history is bounded by the total number of actors in it: $actors', ({ actors, isRemembered }) => {
  const store = new MergeStore();
  const removals = new Removals(store);
  const events = eventsOf(actors / 100);
  store.merge({ context: events, entries: [] });
  for (let i = 0; i < 100; i++) {
    removals.add('b', 1);
    removals.end(events);
  }
  expect('b' in removals.unknownTo(emptyContext()).vector).toBe(isRemembered);
});

it('an outgoing transfer bounds its resume points when the peer repeatedly restarts the transfer', () => {
  const { store, data, actor } = new MergeState({ tags: set<number>() }, { id: 'a', random: seededRandom(1) });
  for (let i = 0; i < 100; i++) data.tags.add(i);
  const outgoing = new OutgoingTransfers(store, new Removals(store), actor, 1);
  const { transfer } = outgoing.partFor('b', emptyContext(), undefined);
  const isThere = (number: number): boolean =>
    outgoing.partFor('b', emptyContext(), { transfer, number }).number === number;
  // Each pass stops earlier than the previous one, leaving its last resume points behind.
  const ends = Array.from({ length: 2 * MAX_RESUME_POINTS }, (_, i) => 90 - 4 * i);
  for (const end of ends) for (let number = 0; number <= end; number++) expect(isThere(number)).toBe(true);
  expect(ends.filter(isThere).length).toBeLessThanOrEqual(MAX_RESUME_POINTS);
});

describe('writers named by sessions but unknown to all replicas', () => {
  function afterTooMany(): { store: MergeStore; found: boolean[] } {
    const store = new MergeStore();
    const runs = new ForgottenRuns(store, () => {});
    const found = Array.from({ length: MAX_FORGOTTEN + 1 }, (_, i) => {
      runs.has(`run${i}`);
      return runs.recordReport('b', i + 1, ['b']);
    });
    return { store, found };
  }

  it('are remembered up to `MAX_FORGOTTEN`', () => {
    expect(afterTooMany().store.forgotten.size).toBe(MAX_FORGOTTEN);
  });

  it('are still detected as forgotten beyond `MAX_FORGOTTEN`', () => {
    expect(afterTooMany().found).not.toContain(false);
  });
});

it("a new replica catches up with a peer's very large `retirements` count from a single message", async () => {
  const group = new Group();
  const a = await group.open('a', ['a', 'b']);
  const retirements = 2 ** 40 + 2;
  const events = encodeContext(emptyContext());
  group.network.transport('b').channel('merge').send('a', { type: 'ask', events, retirements });
  await group.clock.run(10);
  expect(a.positions()[`merge/${RETIREMENTS}`]?.index).toBe(retirements - 1);
});
