import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InvalidOptionError, TimeoutError, type NodeId } from '../../src/entries/core.ts';
import {
  and,
  gather,
  grid,
  majority,
  or,
  QuorumNotReachedError,
  tally,
  type Gathered,
  type GatherOptions,
  type QuorumSystem,
} from '../../src/entries/quorum.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { BusyLoopClock } from '../core/busy-loop-clock.ts';
import { budget } from '../support/budget.ts';
import { anySystem, naiveIsQuorum, subsets } from './naive.ts';
import {
  ambiguousError,
  definiteError,
  ScriptedMembers,
  script,
  flushMicrotasks,
  watch,
  type Behaviour,
  type PromiseOutcome,
} from './scripted.ts';

const three = majority(['a', 'b', 'c']);
const five = majority(['a', 'b', 'c', 'd', 'e']);

type Options = Omit<GatherOptions<string>, 'clock'>;

interface Run extends PromiseOutcome<Gathered<string>> {
  readonly members: ScriptedMembers;
  readonly notReached: QuorumNotReachedError;
}

/** Runs `gather` against scripted members for `ms` of virtual time. */
async function run(text: string, system: QuorumSystem, options: Options = {}, ms = 10_000): Promise<Run> {
  const members = new ScriptedMembers(script(text));
  const { clock, request, accepts } = members;
  const watched = watch(gather(request, system, { clock, accepts, ...options }), clock);
  await clock.run(ms);
  return Object.assign(watched, { members, notReached: watched.error as QuorumNotReachedError });
}

describe('gather', () => {
  it('resolves as soon as a quorum has agreed', async () => {
    const { value, at, members } = await run('a:y30 b:y10 c:y20', three);
    expect(at).toBe(20);
    expect([...value!.yes]).toEqual([
      ['b', 'b yes'],
      ['c', 'c yes'],
    ]);
    expect([value!.no.size, value!.unknown.size, value!.pending]).toEqual([0, 0, ['a']]);
    expect(members.asked).toEqual([
      ['a', 0],
      ['b', 0],
      ['c', 0],
    ]);
  });

  it('reports late responses through `settled`, without mutating the earlier result', async () => {
    const { value, members } = await run('a:f30 b:y10 c:y20', three, {}, 25);
    expect([value!.no.size, value!.pending]).toEqual([0, ['a']]);
    const later = watch(value!.settled, members.clock);
    await members.clock.run(10);
    expect([value!.no.size, value!.pending]).toEqual([0, ['a']]);
    expect(later.at).toBe(30);
    expect([...later.value!.no]).toEqual([['a', definiteError]]);
    expect(later.value!.pending).toEqual([]);
    expect(await later.value!.settled).toBe(later.value);
    expect(members.clock.armed).toBe(0);
  });

  it('gives the status of a rejected response as the reason of its refusal', async () => {
    const call = gather(async () => new Response(null, { status: 409 }), majority(['a']), { accepts: ({ ok }) => ok });
    await expect(call).rejects.toThrow('0 pending; a: status 409');
  });

  it('rejects once no quorum is possible, sorting members into yes, no and unknown', async () => {
    const { notReached, at } = await run('a:n10 b:f20 c:b15 d:y5 e:-', five);
    expect(at).toBe(20);
    expect(notReached).toBeInstanceOf(QuorumNotReachedError);
    expect(notReached.code).toBe('quorum-not-reached');
    expect(notReached.message).toBe(
      '3 of 5 members (a, b, c, d, e) must agree: 1 agreed, 2 refused or could not be reached, 1 unknown, 1 pending; c: gone; a: its answer was not accepted; b: no room',
    );
    expect([...notReached.yes]).toEqual([['d', 'd yes']]);
    expect([...notReached.no]).toEqual([
      ['a', 'no'],
      ['b', definiteError],
    ]);
    expect([...notReached.unknown]).toEqual([['c', ambiguousError]]);
    expect(notReached.pending).toEqual(['e']);
    expect([notReached.outcome, notReached.cause]).toEqual(['unknown', undefined]);
  });

  it.each([
    ['a:n1 b:f1 c:n2', 'failed', 'nobody did it'],
    ['a:n1 b:f1 c:n9', 'unknown', 'c is pending'],
    ['a:n1 b:y1 c:f2', 'unknown', 'b did it'],
    ['a:b1 b:f2 c:f2', 'unknown', 'of a nobody knows'],
  ])('with responses %s, reports the outcome %s: %s', async (text, outcome) => {
    const system = text.endsWith('n2') ? or('a', 'b', 'c') : three;
    expect((await run(text, system)).notReached.outcome).toBe(outcome);
  });

  it('treats an error that is not a QuorateError as an unknown outcome', async () => {
    const { clock } = new ScriptedMembers({});
    const request = (): never => {
      throw new TypeError('a bug');
    };
    const watched = watch(gather(request, three, { clock }), clock);
    await flushMicrotasks();
    expect(watched.error).toMatchObject({
      outcome: 'unknown',
      unknown: new Map([
        ['a', new TypeError('a bug')],
        ['b', new TypeError('a bug')],
      ]),
    });
  });

  it("records an exception from the request or `accepts` as that member's error", async () => {
    const { value } = await run('a:t b:y1 c:y1', three);
    expect([...value!.no]).toEqual([['a', definiteError]]);
    const accepts = (_: string, member: NodeId): boolean => {
      if (member === 'b') throw ambiguousError;
      return true;
    };
    expect([...(await run('a:y1 b:y1 c:y2', three, { accepts })).value!.unknown]).toEqual([['b', ambiguousError]]);
  });

  it('keeps sending requests when the first members throw synchronously', async () => {
    const { members } = await run('a:t b:t c:y1 d:y1 e:y1', five, { first: ['a', 'b', 'c'] });
    expect(members.asked.map(([member]) => member)).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  it('accepts a thenable that resolves synchronously', async () => {
    const { clock } = new ScriptedMembers({});
    const request = (member: NodeId): PromiseLike<string> =>
      ({ then: (answer: (text: string) => unknown) => answer(member) }) as unknown as PromiseLike<string>;
    const watched = watch(gather(request, three, { clock }), clock);
    await flushMicrotasks();
    expect([...watched.value!.yes.keys()]).toEqual(['a', 'b']);
  });

  it.each([and(), and(and(), and()), or(majority([]), and())])(
    'resolves immediately for an empty `and` (%#)',
    async (system) => {
      const { value, at } = await run('', system);
      expect([value?.yes.size, at]).toEqual([0, 0]);
    },
  );

  it.each([majority([]), and(majority([]), and())])(
    'rejects immediately for a majority of zero members (%#)',
    async (system) => {
      const { error, at, members } = await run('', system);
      expect(error).toMatchObject({ code: 'quorum-not-reached', outcome: 'failed' });
      expect([at, members.asked.length]).toEqual([0, 0]);
    },
  );
});

describe('the gather timeout', () => {
  it('marks members that have not responded as unknown, and aborts their requests', async () => {
    const { notReached, at, members } = await run('a:y10 b:- c:-', three, { timeoutMs: 700 });
    expect(at).toBe(700);
    expect(notReached.cause).toBeInstanceOf(TimeoutError);
    expect([...notReached.unknown]).toEqual([
      ['b', notReached.cause],
      ['c', notReached.cause],
    ]);
    expect([notReached.outcome, notReached.pending]).toEqual(['unknown', []]);
    expect(members.aborted).toEqual([
      ['b', 700],
      ['c', 700],
    ]);
    expect(members.clock.armed).toBe(0);
    await expect(notReached.settled).resolves.toMatchObject({ yes: notReached.yes, unknown: notReached.unknown });
  });

  it('is 5 seconds by default', async () => {
    expect((await run('a:- b:- c:-', three)).at).toBe(5000);
  });

  it('resolves `settled` if a member is still silent after the quorum was reached', async () => {
    const { value, members } = await run('a:y1 b:y2 c:-', three, { timeoutMs: 50 }, 10);
    const later = watch(value!.settled, members.clock);
    await members.clock.run(100);
    expect([later.at, later.value!.unknown.get('c')]).toEqual([50, expect.any(TimeoutError)]);
    expect(members.aborted).toEqual([['c', 50]]);
  });

  it('discards responses that arrive after the deadline', async () => {
    const clock = new ScriptedMembers({}).clock;
    const ignoreAbort = (): Promise<string> => new Promise((resolve) => clock.after(100, () => resolve('late')));
    const watched = watch(gather(ignoreAbort, three, { clock, timeoutMs: 50 }), clock);
    await clock.run(200);
    expect([(watched.error as QuorumNotReachedError).yes.size, watched.at]).toEqual([0, 50]);
  });
});

describe('member selection in gather', () => {
  it('contacts the `first` members, then one more every `hedgeAfterMs`', async () => {
    const { members, at } = await run('a:- b:- c:- d:y5 e:y5', majority(['a', 'b', 'c', 'd', 'e']), {
      first: ['b', 'c', 'd'],
      hedgeAfterMs: 100,
      timeoutMs: 1000,
    });
    expect(members.asked).toEqual([
      ['b', 0],
      ['c', 0],
      ['d', 0],
      ['a', 100],
      ['e', 200],
    ]);
    expect(at).toBe(1000);
    expect(members.clock.armed).toBe(0);
  });

  it('contacts no more members once the result is decided', async () => {
    const { members, at } = await run('a:y99 b:y10 c:y1', three, { first: ['a', 'b'], hedgeAfterMs: 100 });
    expect([at, members.asked.length, members.clock.armed]).toEqual([99, 2, 0]);
  });

  it('contacts another member as soon as the contacted members cannot form a quorum', async () => {
    const { members, at } = await run('a:y50 b:f10 c:b20 d:y5 e:y7', five, {
      first: ['a', 'b', 'c'],
      hedgeAfterMs: 400,
    });
    expect(members.asked.slice(3)).toEqual([
      ['d', 10],
      ['e', 20],
    ]);
    expect(at).toBe(50);
  });

  it('starts with a minimal quorum when `first` is empty', async () => {
    const { members } = await run('a:f10 b:y5 c:y5 d:y5 e:y5', five, { first: [] });
    expect(members.asked.map(([member]) => member)).toEqual(['a', 'b', 'c', 'd']);
  });

  it('skips members that would not help to form a quorum', async () => {
    const square = grid([
      ['a', 'b', 'c'],
      ['d', 'e', 'f'],
      ['g', 'h', 'i'],
    ]);
    const { members, value } = await run('a:y9 b:f1 c:y9 d:y9 e:y9 f:y9 g:y9 h:y9 i:y9', square, { first: [] });
    expect(members.asked).toEqual([
      ...['a', 'b', 'c', 'd', 'g'].map((member) => [member, 0]),
      ...['e', 'f'].map((member) => [member, 1]), // a row without b; the column is already covered
    ]);
    expect(value!.yes.size).toBe(6);
  });

  it('skips members for which `mayAsk` returns false', async () => {
    const mayAsk = (member: NodeId): boolean => member !== 'b';
    const { members, at } = await run('a:y1 b:y1 c:y2', three, { first: ['a', 'b'], mayAsk });
    expect([members.asked.map(([member]) => member), at]).toEqual([['a', 'c'], 2]);
    const { notReached } = await run('a:f1 b:y1 c:y2', three, { mayAsk });
    expect([notReached.outcome, notReached.pending]).toEqual(['unknown', ['c']]);
    expect((await run('a:y1', or('a'), { mayAsk: () => false })).notReached.outcome).toBe('failed');
  });

  it('rejects and clears its timers if `mayAsk` throws, even from the hedge timer', async () => {
    const mistake = new Error('a mistake');
    const mayAsk = (member: NodeId): boolean => {
      if (member === 'b') throw mistake;
      return true;
    };
    for (const options of [{ mayAsk }, { mayAsk, first: ['a'], hedgeAfterMs: 5 }]) {
      const { error, members } = await run('a:- b:y1 c:-', or('a', 'b', 'c'), options);
      expect(error).toBe(mistake);
      expect(members.clock.armed).toBe(0);
    }
  });

  it('evaluates the system only a few times per member when many members fail', async () => {
    let programReads = 0;
    const system = majority(Array.from({ length: 500 }, (_, i) => `m${i}`));
    const counted = {
      ...system,
      get program(): readonly number[] {
        programReads++;
        return system.program;
      },
    };
    const request = async (member: NodeId): Promise<string> => {
      if (Number(member.slice(1)) % 5 === 0) throw definiteError;
      return member;
    };
    expect((await gather(request, counted, { clock: new VirtualClock(), first: [] })).yes.size).toBe(251);
    expect(programReads).toBeLessThan(20 * 500);
  });

  it('counts responses that are already queued when the timeout fires', async () => {
    const platform = new BusyLoopClock();
    const answers: (() => void)[] = [];
    const request = (member: NodeId): Promise<NodeId> => new Promise((answer) => answers.push(() => answer(member)));
    const gathering = gather(request, three, { clock: platform, timeoutMs: 100 });
    platform.advance(100);
    for (const answer of answers) platform.soon(answer);
    platform.runQueued();
    await flushMicrotasks();
    platform.drain();
    expect((await gathering).yes.size).toBe(2);
  });
});

describe('gather with invalid arguments', () => {
  const request = async (): Promise<string> => 'yes';
  const clock = new VirtualClock();

  it.each([['a string as `first`', three, { clock, first: 'a' }, 'first is "a"; it must be a list of members']])(
    'rejects %s with a descriptive error',
    async (_, system, options, message) => {
      await expect(gather(request, system as QuorumSystem, options as never)).rejects.toThrow(message);
    },
  );
});

describe('aborting gather', () => {
  it('rejects with the abort reason, and aborts the pending requests', async () => {
    const controller = new AbortController();
    const members = new ScriptedMembers(script('a:y5 b:- c:-'));
    const { clock, request } = members;
    const watched = watch(gather(request, three, { clock, signal: controller.signal, hedgeAfterMs: 50 }), clock);
    await clock.run(20);
    controller.abort('enough');
    await clock.run(0);
    expect([watched.error, watched.at, clock.armed]).toEqual(['enough', 20, 0]);
    expect(members.signals.get('b')!.reason).toBe('enough');
    expect(members.aborted.map(([member]) => member)).toEqual(['b', 'c']);
  });

  it('sends no requests if the signal is already aborted', async () => {
    const { error, members } = await run('a:y1 b:y1 c:y1', three, { signal: AbortSignal.abort('no') });
    expect([error, members.asked, members.clock.armed]).toEqual(['no', [], 0]);
  });

  it.each([
    ['at the start', {}, ['a', 'b']],
    ['as a substitute', { first: ['a'], mayAsk: (member: NodeId) => member !== 'a' }, ['b']],
    ['by the hedge timer', { first: ['a', 'c'], hedgeAfterMs: 5 }, ['a', 'c', 'b']],
  ])('stops sending requests if the signal aborts during a request sent %s', async (_, options, expected) => {
    const controller = new AbortController();
    const { clock } = new ScriptedMembers({});
    const asked: NodeId[] = [];
    const request = (member: NodeId): Promise<never> => {
      asked.push(member);
      if (member === 'b') controller.abort('stop');
      return new Promise(() => {});
    };
    const watched = watch(
      gather(request, or('a', 'b', 'c', 'd'), { clock, signal: controller.signal, ...options }),
      clock,
    );
    await clock.run(1000);
    expect([watched.error, asked, clock.armed]).toEqual(['stop', expected, 0]);
  });

  it('resolves `settled` when aborted after the quorum was reached', async () => {
    const controller = new AbortController();
    const { value, members } = await run('a:y1 b:y2 c:-', three, { signal: controller.signal }, 10);
    controller.abort('enough');
    const late = await value!.settled;
    expect([...late.unknown]).toEqual([['c', 'enough']]);
    expect([members.aborted.length, members.clock.armed]).toEqual([1, 0]);
  });

  it('aborts the remaining requests only if `stopRest` is set', async () => {
    expect((await run('a:y1 b:y2 c:y9', three)).members.aborted).toEqual([]);
    const { members, value } = await run('a:y1 b:y2 c:y9', three, { stopRest: true });
    expect(members.aborted).toEqual([['c', 2]]);
    expect([...(await value!.settled).unknown.keys()]).toEqual(['c']);
    const no = await run('a:n1 b:n2 c:y9', three, { stopRest: true });
    expect(no.members.aborted).toEqual([['c', 2]]);
  });

  it('removes its abort listener when finished', async () => {
    const { signal } = new AbortController();
    const listeners = new Set<unknown>();
    const add = signal.addEventListener.bind(signal);
    signal.addEventListener = (type: string, listener: EventListener) => (listeners.add(listener), add(type, listener));
    const remove = signal.removeEventListener.bind(signal);
    signal.removeEventListener = (type: string, listener: EventListener) => (
      listeners.delete(listener),
      remove(type, listener)
    );
    const { value, members } = await run('a:y1 b:y2 c:y9', three, { signal }, 5);
    expect(listeners.size).toBe(1);
    await run('', and(), { signal });
    await run('a:n1 b:n2 c:-', three, { signal });
    expect(listeners.size).toBe(1);
    await members.clock.run(5);
    await value!.settled;
    expect(listeners.size).toBe(0);
  });
});

describe('the options of gather', () => {
  it.each([
    [{ timeoutMs: 0 }, 'timeoutMs is 0; it must be a number from 1 to 2147483647'],
    [{ timeoutMs: Infinity }, 'timeoutMs is Infinity; it must be a number from 1 to 2147483647'],
    [{ hedgeAfterMs: 0 }, 'hedgeAfterMs is 0; it must be a number from 1 to 2147483647'],
    [{ first: ['a', 'x'] }, 'first is "a,x"; it must be members of the system'],
  ])('refuses %o', async (options, message) => {
    const { error, members } = await run('a:y1 b:y1 c:y1', three, options);
    expect(error).toBeInstanceOf(InvalidOptionError);
    expect((error as Error).message).toBe(message);
    expect([members.asked, members.clock.armed]).toEqual([[], 0]);
  });
});

/** The reference model's prediction: the result, its time, and when each member is contacted. */
interface Expected {
  readonly result: 'won' | 'lost' | 'late';
  readonly at: number;
  readonly asked: readonly (readonly [NodeId, number])[];
}

/**
 * The reference model: steps from event to event, and checks every subset of members after each. Delays are chosen so
 * that no two events coincide.
 */
function naive(
  system: QuorumSystem,
  script: Readonly<Record<NodeId, Behaviour>>,
  first: readonly NodeId[],
  hedge: number,
): Expected {
  const { members } = system;
  const yes = new Set<NodeId>();
  const no = new Set<NodeId>();
  const asked = new Map<NodeId, number>();
  const open = (): NodeId[] => members.filter((member) => !asked.has(member));
  const possible = (of: Iterable<NodeId>): boolean =>
    naiveIsQuorum(system, new Set([...of].filter((member) => !no.has(member))));
  const askMore = (now: number): void => {
    if (possible(asked.keys())) return;
    // Among the sufficient sets, pick the set that best avoids members late in the list. It is always minimal.
    const enough = [...subsets(open())].filter((set) => possible([...asked.keys(), ...set]));
    const best = enough.reduce((a, b) => (rank(members, b) < rank(members, a) ? b : a));
    for (const member of open()) if (best.has(member)) asked.set(member, now);
  };
  const end = (result: Expected['result'], at: number): Expected => ({ result, at, asked: [...asked] });
  for (const member of first) asked.set(member, 0);
  askMore(0);
  for (let now = 0, hedgeAt = hedge; ;) {
    const answers = [...asked].filter(
      ([member]) => !yes.has(member) && !no.has(member) && script[member]!.says !== 'never',
    );
    const [member, at] = answers
      .map(([id, since]): [NodeId, number] => [id, since + script[id]!.ms])
      .reduce((a, b) => (b[1] < a[1] ? b : a), ['', Infinity]);
    now = Math.min(at, hedgeAt, LIMIT_MS);
    if (now === LIMIT_MS) return end('late', now);
    if (now === hedgeAt) {
      const [next] = open();
      if (next === undefined) hedgeAt = Infinity;
      else [hedgeAt] = [hedgeAt + hedge, asked.set(next, now)];
      continue;
    }
    (script[member]!.says === 'yes' ? yes : no).add(member);
    if (naiveIsQuorum(system, yes)) return end('won', now);
    if (!possible(members)) return end('lost', now);
    askMore(now);
  }
}

const LIMIT_MS = 900.0005;

/** Encodes a set as a bit mask, so that sets without the later members rank lower. */
function rank(members: readonly NodeId[], set: ReadonlySet<NodeId>): number {
  return members.reduce((sum, member, i) => sum + (set.has(member) ? 2 ** i : 0), 0);
}

const behaviour = fc.record({
  ms: fc.integer({ min: 1, max: 400 }),
  says: fc.constantFrom<Behaviour['says']>('yes', 'yes', 'refuses', 'fails', 'breaks', 'never'),
});

describe('gather with random systems', () => {
  it('matches the reference model in result, timing and members contacted', async () => {
    const cases = fc.record({
      system: anySystem(6),
      behaviours: fc.array(behaviour, { minLength: 6, maxLength: 6 }),
      first: fc.option(fc.array(fc.nat(5)), { nil: undefined }),
      hedge: fc.option(fc.integer({ min: 20, max: 300 }), { nil: undefined }),
    });
    await fc.assert(
      fc.property(cases, async ({ system, behaviours, first, hedge }) => {
        const { members: ids } = system;
        // A distinct fraction per member keeps event times unique, whenever the member is contacted.
        const entries = ids.map((id, i): [NodeId, Behaviour] => [
          id,
          { ...behaviours[i]!, ms: behaviours[i]!.ms + 2 ** -(i + 2) },
        ]);
        const byMember = Object.fromEntries(entries);
        const chosen = first && [...new Set(first.map((i) => ids[i % ids.length]!))];
        const hedgeAfterMs = hedge === undefined ? undefined : hedge + 2 ** -20;
        const expected = naive(system, byMember, chosen ?? ids, hedgeAfterMs ?? Infinity);

        const members = new ScriptedMembers(byMember);
        const { clock, request, accepts } = members;
        const options = {
          clock,
          accepts,
          timeoutMs: LIMIT_MS,
          ...(chosen && { first: chosen }),
          ...(hedgeAfterMs && { hedgeAfterMs }),
        };
        const watched = watch(gather(request, system, options), clock);
        await clock.run(LIMIT_MS + 1);
        const { cause } = (watched.error ?? {}) as Error;
        const result = watched.value ? 'won' : cause instanceof TimeoutError ? 'late' : 'lost';
        expect({ result, at: watched.at, asked: members.asked }).toEqual(expected);
        const said = (watched.value ?? watched.error) as Gathered<string>;
        const votes = [...said.yes.keys()].map((id) => [id, true]);
        if (result === 'won') expect(tally(system, Object.fromEntries(votes))).toBe('won');
        await said.settled;
        expect(clock.armed).toBe(0);
      }),
      { numRuns: budget(60, 600) },
    );
  });
});

it('`stopRest` aborts the body of a rejected response, but not of an accepted one', async () => {
  const signals: AbortSignal[] = [];
  const request = async (member: NodeId, signal: AbortSignal): Promise<Response> => {
    signals.push(signal);
    return new Response('body', { status: member === 'a' ? 409 : 200 });
  };
  await gather(request, three, { accepts: ({ ok }) => ok, stopRest: true, clock: new VirtualClock() });
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false, false]);
});

it('`gather` rejects for a majority of zero members, even when combined with an empty `and`', async () => {
  await expect(
    gather(async () => 1, and(and(), majority([])), { timeoutMs: 100, clock: new VirtualClock() }),
  ).rejects.toBeInstanceOf(QuorumNotReachedError);
});
