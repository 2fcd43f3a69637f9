import { beforeEach, describe, expect, it, vi } from 'vitest';
import { resetWarnings } from '../../../src/core/report.ts';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { seededRandom } from '../../../src/entries/core.ts';
import { counter, document, MergeState, register, set } from '../../../src/entries/merge.ts';
import { openMergeReplica } from '../../../src/entries/merge/replica.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { Group } from './group.ts';

beforeEach(resetWarnings);

it('a document rejects an async merge function without losing any updates', () => {
  const state = new MergeState({ text: document((async () => new Uint8Array(1)) as never) }, { id: 'a' });
  for (let i = 0; i < 16; i++) state.data.text.update(Uint8Array.of(i));
  const before = state.encode();
  expect(() => state.data.text.update(Uint8Array.of(16))).toThrow('must not be async');
  expect(state.encode()).toEqual(before);
});

it('a counter ignores data written by a register with the same name', () => {
  const old = new MergeState({ title: register() }, { id: 'a' });
  old.data.title.set(5);
  const state = new MergeState({ title: counter() }, { id: 'b' });
  state.merge(old.encode());
  expect(state.data.title.value).toBe(0);
});

it.each(['xy', 'yx'])('two states with the same run id warn `same-id` when their writes (%s) collide', (tags) => {
  const warnings = catchWarnings();
  const [a, b] = [...tags].map((tag) => {
    const state = new MergeState({ tags: set() }, { id: 'a', random: seededRandom(1) });
    state.data.tags.add(tag);
    return state;
  });
  a!.merge(b!.encode());
  expect(warnings).toMatchObject([{ code: 'same-id' }]);
});

it('a counter warns `overflow` when a merged sum exceeds the safe integers', () => {
  const warnings = catchWarnings();
  const [a, b] = ['a', 'b'].map((id) => new MergeState({ sum: counter() }, { id }));
  a!.data.sum.add(Number.MAX_SAFE_INTEGER);
  b!.data.sum.add(2);
  a!.merge(b!.encode());
  expect([a!.data.sum.value, warnings]).toMatchObject([2 ** 53, [{ code: 'overflow' }]]);
});

describe('a replica', () => {
  /** Opens three replicas. The clock defers their first step, as the event loop does. */
  async function setUp(optionsA: { readonly journal?: MemoryJournal } = {}, optionsB: typeof optionsA = {}) {
    const time = new VirtualClock();
    const clock = {
      now: () => time.now(),
      wall: () => time.wall(),
      after: time.after.bind(time),
      soon: (callback: () => void) => void time.after(1, callback),
    };
    const network = new MemoryNetwork();
    const onError = vi.fn<(error: unknown) => void>();
    const options = { members: { a: null, b: null, c: null }, shape: { visits: counter() }, clock, onError };
    const transports = { a: network.transport('a'), b: network.transport('b'), c: network.transport('c') };
    const open = (id: keyof typeof transports, more = {}) =>
      openMergeReplica({ ...options, transport: transports[id], random: seededRandom(1), ...more });
    const [a, b, c] = await Promise.all([open('a', optionsA), open('b', optionsB), open('c')]);
    const close = () => Promise.all([a.close(), time.run(100)]);
    return { time, network, onError, a, b, c, open, close };
  }

  it('sends its change even if it is opened, changed and closed in one tick', async () => {
    const { a, b, c, close, onError } = await setUp();
    a.data.visits.add(3);
    await close();
    expect([b.data.visits.value, c.data.visits.value, onError.mock.calls]).toEqual([3, 3, []]);
  });

  it("preserves a peer's count when it increments right after a restart", async () => {
    const journal = new MemoryJournal();
    const { b, c, open, close, time } = await setUp({ journal });
    b.data.visits.add(100);
    await time.run(100);
    await close();
    const a = await open('a', { journal, random: seededRandom(2) });
    a.data.visits.add(10);
    await time.run(5000);
    b.data.visits.add(1);
    await time.run(5000);
    expect([a, b, c].map(({ data }) => data.visits.value)).toEqual([111, 111, 111]);
  });

  it('loses no increment when it and a peer both increment right after restarting', async () => {
    const [optionsA, optionsB] = [{ journal: new MemoryJournal() }, { journal: new MemoryJournal() }];
    const { b, c, open, close, time } = await setUp(optionsA, optionsB);
    b.data.visits.add(100);
    await time.run(100);
    await close();
    b.data.visits.add(1);
    await Promise.all([b.close(), time.run(100)]);
    const random = seededRandom(2);
    const restarted = [await open('a', { ...optionsA, random }), await open('b', { ...optionsB, random })];
    for (const { data } of restarted) data.visits.add(10);
    await time.run(5000);
    expect([...restarted, c].map(({ data }) => data.visits.value)).toEqual([121, 121, 121]);
  });

  it.each([[{ a: null }], [{ a: null, c: null }]])(
    "loses no peer's count when incrementing a counter with the incomplete member list %o",
    async (members) => {
      const journal = new MemoryJournal();
      const { b, c, open, close, time } = await setUp({ journal });
      b.data.visits.add(100);
      await time.run(100);
      await close();
      const a = await open('a', { journal, members, random: seededRandom(2) });
      if ('c' in members) c.setMembers(members);
      await time.run(30_000);
      a.data.visits.add(10);
      for (const replica of [a, c]) replica.setMembers({ a: null, b: null, c: null });
      await time.run(30_000);
      b.data.visits.add(1);
      await time.run(30_000);
      expect([a, b, c].map(({ data }) => data.visits.value)).toEqual([111, 111, 111]);
    },
  );

  it('reports a change made after `close()` to `onError`', async () => {
    const { a, close, time, onError } = await setUp();
    await close();
    a.data.visits.add(3);
    await time.run(0);
    expect(onError.mock.calls).toMatchObject([[{ code: 'closed' }]]);
  });

  it.each([
    { cut: 'bc', healed: '', hasJournal: false, reports: 1 },
    { cut: 'b', healed: '', hasJournal: false, reports: 0 },
    { cut: 'bc', healed: 'c', hasJournal: false, reports: 0 },
    { cut: 'bc', healed: '', hasJournal: true, reports: 0 },
  ])(
    'reports on close only changes that are neither replicated nor journaled: %j',
    async ({ cut, healed, hasJournal, reports }) => {
      const { a, close, time, network, onError } = await setUp(hasJournal ? { journal: new MemoryJournal() } : {});
      for (const id of cut) network.disconnect('a', id);
      a.data.visits.add(3);
      await time.run(100);
      for (const id of healed) network.connect('a', id);
      await time.run(100);
      await close();
      expect(onError).toHaveBeenCalledTimes(reports);
    },
  );

  it('reports a peer missing from its member list, but only after a delay', async () => {
    const { a, time, onError } = await setUp();
    a.setMembers({ a: null, b: null });
    await time.run(3000);
    expect(onError).not.toHaveBeenCalled();
    await time.run(60_000);
    expect(String(onError.mock.calls[0])).toContain('replica "c"');
  });
});

describe('a replica that cannot send', () => {
  async function setUp() {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock, codec: messagePackCodec() });
    const onError = vi.fn<(error: unknown) => void>();
    const options = { members: { a: null, b: null }, shape: { tags: set() }, clock, onError };
    const transport = network.transport('a', { maxMessageBytes: 100_000 });
    const a = await openMergeReplica({ ...options, transport });
    const b = await openMergeReplica({ ...options, transport: network.transport('b', { maxMessageBytes: 100_000 }) });
    return { clock, onError, transport, a, b };
  }

  it('reports a key too large for any message, and resumes syncing once it is deleted', async () => {
    const { clock, onError, a, b } = await setUp();
    const key = 'x'.repeat(100_000);
    a.data.tags.add(key).add('small');
    await clock.run(30_000);
    expect(onError.mock.calls).toMatchObject([[{ code: 'too-large' }]]);
    a.data.tags.delete(key);
    await clock.run(120_000);
    expect([...b.data.tags]).toEqual(['small']);
  });

  it('reports changes after its transport was closed, once a minute', async () => {
    const { clock, onError, transport, a } = await setUp();
    await transport.close();
    await clock.run(30_000);
    expect(onError).not.toHaveBeenCalled();
    for (const tag of 'xyz') {
      a.data.tags.add(tag);
      await clock.run(40_000);
    }
    expect(onError.mock.calls).toMatchObject([[{ code: 'closed' }], [{ code: 'closed' }]]);
  });
});

it('`ready()` rejects if the replica closes before it has caught up', async () => {
  const group = new Group();
  const replica = await group.open('a', ['a', 'b']);
  const [ready] = await group.settled(Promise.allSettled([replica.ready(), replica.close()]));
  expect(ready).toMatchObject({ reason: { code: 'closed' } });
});

it('the delay before an unlisted peer is reported starts again once it was listed', async () => {
  const [group, onError] = [new Group(), vi.fn()];
  const a = await group.open('a', ['a'], { onError });
  await group.open('b', ['a', 'b']);
  await group.clock.run(40_000);
  a.setMembers({ a: null, b: null });
  a.setMembers({ a: null });
  await group.clock.run(40_000);
  expect(onError).not.toHaveBeenCalled();
});

it('the delay before an unlisted peer is reported starts again when it restarts', async () => {
  const [group, onError] = [new Group(), vi.fn()];
  await group.open('a', ['a'], { onError });
  for (let run = 0; run < 2; run++) {
    await group.open('b', ['a', 'b']);
    await group.clock.run(30_000);
    await group.settled(group.close('b'));
  }
  expect(onError).not.toHaveBeenCalled();
});
