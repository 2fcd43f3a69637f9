import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/entries/core.ts';
import { choose, gather, or, sloppyQuorum } from '../../src/entries/quorum.ts';
import { CountingClock, script, ScriptedMembers, watch } from './scripted.ts';

interface Scenario {
  /** The script of the homes a, b and c, followed by that of the fallbacks. */
  readonly text: string;
  readonly needed: number;
  readonly options?: { readonly hedgeAfterMs?: number; readonly stopRest?: boolean };
  readonly abortAtMs?: number;
}

class HoldingClock extends CountingClock {
  readonly holds = new Set<object>();

  hold(): () => void {
    const release = (): void => void this.holds.delete(release);
    this.holds.add(release);
    return release;
  }
}

async function run({ text, needed, options, abortAtMs }: Scenario, forMs = 5001) {
  const clock = new HoldingClock();
  const { request, accepts } = new ScriptedMembers(script(text), clock);
  const fallbacks = Object.keys(script(text)).slice(3);
  const controller = new AbortController();
  if (abortAtMs !== undefined) clock.after(abortAtMs, () => controller.abort());
  const accepted: { member: string; home: string; signal: AbortSignal }[] = [];
  const call = sloppyQuorum(
    async (member, signal, hintFor) => {
      const answer = { member, home: hintFor ?? member, signal };
      if (accepts(await request(member, signal))) accepted.push(answer);
      return answer;
    },
    choose(needed, ...'abc'),
    { ...options, clock, fallbacks, signal: controller.signal, accepts: (answer) => accepted.includes(answer) },
  );
  const outcome = watch(call, clock);
  await clock.run(forMs);
  return { ...outcome, clock, accepted };
}

/** A model that asks each fallback at most once, and hedges only with `hedgeAfterMs`. */
async function modelSucceeds({ text, needed, options }: Scenario): Promise<boolean> {
  const { clock, request, accepts } = new ScriptedMembers(script(text));
  const fallbacks = Object.keys(script(text)).slice(3);
  const unused = new Set(Object.keys(script(text)));
  const shared = { ...options, clock, accepts, mayAsk: (member: string) => unused.delete(member) };
  const write = (home: string) => gather(request, or(home, ...fallbacks), { ...shared, first: [home] });
  const outcome = watch(gather(write, choose(needed, ...'abc'), { clock }), clock);
  await clock.run(5001);
  return outcome.value !== undefined;
}

function* scenarios(seed: number, hasPromptFallbacks = false): Generator<Scenario> {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  for (let i = 0; i < 100; i++) {
    const members = [...'abcxyz'].slice(0, 3 + below(4)).map((member, index) => {
      const isPrompt = hasPromptFallbacks && index >= 3;
      return `${member}:${'yyyyynfbt--'.charAt(below(isPrompt ? 9 : 11))}${below(isPrompt || below(3) === 0 ? 100 : 4600)}`;
    });
    const hedge = !hasPromptFallbacks && below(2) === 0 ? { hedgeAfterMs: 1 + below(1500) } : {};
    yield { text: members.join(' '), needed: 1 + below(3), options: { ...hedge, stopRest: below(3) === 0 } };
  }
}

describe('sloppyQuorum with random members', () => {
  it('uses a distinct node for each home node, aborts unused responses, and leaves no timer or request', async () => {
    for (const scenario of scenarios(1)) {
      const { value, error, clock, accepted } = await run(scenario);
      const { yes } = await (value ?? (error as NonNullable<typeof value>)).settled;
      const held = [...yes.values()];
      const label = JSON.stringify(scenario);
      expect(new Set(held.map(({ by }) => by)).size, label).toBe(yes.size);
      expect(yes.size >= scenario.needed, label).toBe(value !== undefined);
      for (const [home, { by, answer }] of yes) expect([answer.home, answer.member], label).toEqual([home, by]);
      for (const one of accepted) expect(one.signal.aborted, label).toBe(held.every(({ answer }) => answer !== one));
      // Each pending request has a timer too.
      expect([clock.armed, clock.holds.size], label).toEqual([0, 0]);
    }
  });

  it('leaves no timer or pending request after an abort', async () => {
    let abortAtMs = 0;
    for (const scenario of scenarios(2)) {
      abortAtMs = (abortAtMs + 350) % 5000;
      const { at, clock } = await run({ ...scenario, abortAtMs }, abortAtMs + 1);
      expect([at !== undefined, clock.armed, clock.holds.size], JSON.stringify(scenario)).toEqual([true, 0, 0]);
    }
  });

  // A default hedge can occupy a slow fallback until it is too late for another home.
  it.each([
    ['`hedgeAfterMs` is set', [...scenarios(3)].filter(({ options }) => options?.hedgeAfterMs !== undefined)],
    ['fallbacks respond promptly', [...scenarios(4, true)]],
  ])('succeeds whenever a model that contacts each fallback once succeeds, if %s', async (_, list) => {
    for (const scenario of list)
      if (await modelSucceeds(scenario)) expect((await run(scenario)).value, JSON.stringify(scenario)).toBeDefined();
  });
});

describe('sloppyQuorum', () => {
  it.each([
    ['reuses a fallback that lost to another fallback', 'a:- b:- c:y1 x:y150 y:f400 z:y150', { hedgeAfterMs: 100 }],
    ['hedges a reused fallback that is silent', 'a:y200 b:y210 c:- x:- y:y1', { hedgeAfterMs: 100 }],
    ['keeps the order of fallbacks after a default hedge', 'a:y3100 b:f3900 c:y1 x:y880 y:- z:f90', {}],
  ])('%s', async (_, text, options) => {
    expect((await run({ text, needed: 3, options })).value).toBeDefined();
  });

  it('lets the process exit once a fallback has replaced a silent home', async () => {
    const { clock } = await run({ text: 'a:y1 b:y1 c:- x:y1', needed: 2, options: { hedgeAfterMs: 100 } }, 200);
    expect(clock.holds.size).toBe(0);
  });
});
