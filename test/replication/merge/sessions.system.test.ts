import { describe, expect, it } from 'vitest';
import { SessionReplica, type SessionAnswer } from '../../../src/entries/session-token.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { seedsFor } from '../../support/budget.ts';
import { Group, textOf, type Replica } from './group.ts';
import { checkSessions } from './session-checker.ts';

const ids = ['a', 'b', 'c'];

/** Runs a session call on a replica. */
function call<Value>(
  group: Group,
  id: string,
  token: string,
  run: (data: Replica['data']) => Value,
): Promise<SessionAnswer<Value>> {
  const replica = group.replicas.get(id)!;
  const { positions, onChange, isRetired } = replica;
  const flush = (): Promise<void> => replica.flush();
  const sessions = new SessionReplica({ positions, onChange, isRetired, flush, clock: group.clock, timeoutMs: 60_000 });
  return group.settled(sessions.run(token, () => run(replica.data)).finally(() => sessions.close()));
}

const tagsOf = ({ tags }: Replica['data']): unknown[] => Array.from(tags).sort();

/** A group in which `b` has added `old`. */
async function withOld(): Promise<Group> {
  const group = await Group.start();
  group.replicas.get('b')!.data.tags.add('old');
  await group.converge();
  return group;
}

/** Returns an element so long that a few fill a message. */
const long = (i: number): string => String(i).padEnd(1000, '.');

describe('a session on CRDT replicas, after a lost message', () => {
  it('does not read an element that it removed', async () => {
    const group = await withOld();
    group.lossRate = 1;
    const { token } = await call(group, 'a', '', ({ tags }) => tags.delete('old'));
    group.lossRate = 0;
    expect((await call(group, 'c', token, tagsOf)).value).toEqual([]);
  });

  it('sees its removal even when it is relayed by a replica that never had the value', async () => {
    const group = await Group.start();
    group.delays = (from, to) => (from === 'a' && to === 'c' ? [0] : []);
    await call(group, 'a', '', ({ tags }) => tags.add('brief'));
    group.delays = () => [];
    const { token } = await call(group, 'a', '', ({ tags }) => tags.delete('brief'));
    // Dropping `ask` messages stops a range comparison from finding the removal first.
    group.delays = (from, to, { type }) => ((from === 'b' || to === 'b') && type !== 'ask' ? [0] : []);
    group.network.disconnect('b', 'c');
    await call(group, 'b', token, tagsOf);
    group.network.connect('b', 'c');
    expect((await call(group, 'c', token, tagsOf)).value).toEqual([]);
  });

  it('keeps monotonic reads after reading from a replica that missed an earlier change', async () => {
    const group = await withOld();
    group.delays = () => [];
    await call(group, 'a', '', ({ tags }) => tags.add('first'));
    group.delays = (from, to) => (from === 'a' && to === 'b' ? [0] : []);
    await call(group, 'a', '', ({ tags }) => tags.add('second'));
    const { token, value } = await call(group, 'b', '', tagsOf);
    group.delays = () => [0];
    expect((await call(group, 'c', token, tagsOf)).value).toEqual(expect.arrayContaining(value));
  });

  it.each([
    { earlier: 'its earlier write', before: (group: Group) => call(group, 'a', '', ({ tags }) => tags.delete('old')) },
    {
      earlier: 'what it had read',
      before: async (group: Group) => {
        await call(group, 'a', '', ({ tags }) => tags.delete('old'));
        return call(group, 'a', '', tagsOf);
      },
    },
  ])('never sees its write become visible before $earlier', async ({ before }) => {
    const group = await withOld();
    const c = group.replicas.get('c')!;
    const shown: unknown[] = [];
    c.on('change', () => shown.push(tagsOf(c.data)));
    group.delays = (from, to) => (from === 'a' && to === 'c' ? [] : [0]);
    await call(group, 'b', (await before(group)).token, ({ tags }) => tags.add('new'));
    await group.converge();
    expect(shown).toEqual([['new']]);
  });
});

describe('a session on CRDT replicas', () => {
  it('rejects with `replica-behind` on a stale replica despite duplicated `compare` messages', async () => {
    const group = await Group.start(['a', 'b']);
    group.delays = (from, _, { type }) => (from === 'b' && type === 'compare' ? [3000, 3001, 3002, 3003, 3004] : []);
    await group.clock.run(2500);
    group.delays = () => [];
    const { token } = await call(group, 'b', '', ({ tags }) => tags.add('new'));
    await expect(call(group, 'a', token, tagsOf)).rejects.toMatchObject({ code: 'replica-behind' });
  });

  it('sees a change atomically even if it spans several messages', async () => {
    const group = new Group();
    group.maxMessageBytes = 12_288;
    const [a, b] = [await group.open('a', ['a', 'b']), await group.open('b', ['a', 'b'])];
    const sizes: number[] = [];
    b.on('change', () => sizes.push(b.data.tags.size));
    for (let i = 0; i < 20; i++) a.data.tags.add(long(i));
    await group.converge();
    expect(sizes).toEqual([20]);
  });

  it('keeps all four guarantees under loss, delays, duplicates and crashes', async () => {
    const seen = { answers: 0, crashes: 0, parts: 0 };
    for (const seed of seedsFor(1, 30)) await checkSessions(seed, 200, seen);
    for (const count of Object.values(seen)) expect(count).toBeGreaterThan(0);
  });
});

describe('a replica that is far behind', () => {
  /** Sets up a group in which `b` is missing more data than fits in one message. */
  async function farBehind(journal = new MemoryJournal()): Promise<{ group: Group; before: string; after: string }> {
    const group = new Group();
    group.maxMessageBytes = 12_288;
    const a = await group.open('a', ['a', 'b']);
    const b = await group.open('b', ['a', 'b'], { journal });
    a.data.tags.add('old');
    await group.converge();
    group.lossRate = 1;
    for (let i = 0; i < 40; i++) a.data.tags.add(long(i));
    a.data.tags.delete('old');
    await a.flush();
    group.lossRate = 0;
    return { group, before: textOf(b), after: textOf(a) };
  }

  it('applies the catch-up transfer atomically, even under message loss', async () => {
    const { group, after } = await farBehind();
    const b = group.replicas.get('b')!;
    const shown: string[] = [];
    b.on('change', () => shown.push(textOf(b)));
    group.lossRate = 0.3;
    await group.until(() => shown.length > 0);
    await group.converge();
    await b.flush();
    expect(shown).toEqual([after]);
  });

  it('discards a partly journaled transfer after a crash, and keeps later writes', async () => {
    const journal = new MemoryJournal();
    const { group, before } = await farBehind(journal);
    const append = journal.append.bind(journal);
    journal.append = (records) => append(records.slice(0, -1)).then(() => Promise.reject(new Error('power is gone')));
    await group.settled(new Promise((resolve) => group.replicas.get('b')!.on('failed', resolve)));
    journal.append = append;
    await group.close('b');
    const again = await group.open('b', ['b'], { journal });
    expect(textOf(again)).toBe(before);
    again.data.tags.add('new');
    await group.close('b');
    expect(tagsOf((await group.open('b', ['b'], { journal })).data)).toEqual(['new', 'old']);
  });

  it('persists the whole catch-up transfer in its journal', async () => {
    const journal = new MemoryJournal();
    const { group, after } = await farBehind(journal);
    await group.converge();
    await group.close('b');
    expect(textOf(await group.open('b', ['b'], { journal }))).toBe(after);
  });

  it('catches up from another peer when the first stops responding', async () => {
    const { group, after } = await farBehind();
    group.delays = (_, to, message) => (to === 'b' && message.type === 'part' && message.number > 1 ? [] : [0]);
    for (const replica of group.all) replica.setMembers({ a: null, b: null, c: null });
    const c = await group.open('c', ids);
    await group.until(() => textOf(c) === after);
    await group.close('a');
    group.delays = () => [0];
    await group.converge();
  });
});
