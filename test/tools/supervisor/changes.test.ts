import { describe, expect, it, onTestFinished } from 'vitest';
import { Election, memoryStore } from '../../../src/entries/coordination.js';
import {
  Fleet,
  type Agent,
  type FleetOptions,
  type FleetProgram,
  type ProgramOptions,
} from '../../../src/entries/supervisor.js';
import { VirtualTime } from '../../virtual-time.js';

const START_MS = 1000;
const HOSTS = ['a', 'b', 'c'];

/** A fleet on a virtual clock, with one program. It takes a second to start, and never gets ready with the argument `bad`. */
class Scene extends VirtualTime {
  readonly store = memoryStore({ clock: this.clock });
  readonly errors: unknown[] = [];
  readonly fleet: Fleet;
  /** Each start, as `host argument version`. */
  starts: string[] = [];
  fewestReady = Infinity;
  readonly runs = new Map<string, { options: ProgramOptions; version: string; at: number }>();

  constructor(options: FleetOptions = {}) {
    super();
    const rollout = { canaryMs: 5000, settleMs: 0, watchMs: 0, readyMs: 10_000, ...options.rollout };
    this.fleet = new Fleet(this.store, 'shop', { onError: (error) => this.errors.push(error), ...options, rollout });
  }

  #isReady(host: string): boolean {
    const run = this.runs.get(host);
    return run !== undefined && run.options.command[1] !== 'bad' && this.clock.now() >= run.at + START_MS;
  }

  join(host: string) {
    const setPrograms = ({ web }: Record<string, ProgramOptions>, { web: version = '' }: Record<string, string>) => {
      const before = this.runs.get(host);
      const isSame = before?.options.command[1] === web!.command[1] && before?.version === version;
      this.runs.set(host, { options: web!, version, at: isSame ? before.at : this.clock.now() });
      if (!isSame) this.starts.push(`${host} ${web!.command[1]} ${version}`);
      this.fewestReady = Math.min(this.fewestReady, HOSTS.filter((other) => this.#isReady(other)).length);
    };
    const status = () => {
      const run = this.runs.get(host);
      const state = this.#isReady(host) ? 'ready' : 'starting';
      return { programs: run === undefined ? [] : [{ name: 'web', version: run.version, state, ends: 0 }] };
    };
    const member = this.fleet.join({ setPrograms, status } as unknown as Agent, host);
    onTestFinished(() => this.settled(member.close()));
    return member;
  }

  async plan(argument: string, forMs = 60_000, more: Partial<FleetProgram> = {}, version = '1'): Promise<void> {
    const web = { command: ['web', argument], hosts: HOSTS, ...more };
    await this.settled(this.fleet.set({ programs: { web }, version }));
    await this.clock.run(forMs);
  }

  /** Runs a first plan, and counts from its end. */
  async begin(argument = 'old', hosts = HOSTS) {
    const members = hosts.map((host) => this.join(host));
    await this.plan(argument, 5000);
    [this.starts, this.fewestReady] = [[], Infinity];
    return members;
  }

  async change() {
    return (await this.settled(this.fleet.status())).change;
  }
}

describe('a plan that restarts programs', () => {
  it('reaches one host after the other', async () => {
    const scene = new Scene({ rollout: { canaryMs: 0 } });
    await scene.begin();
    await scene.plan('new');
    expect([scene.starts, scene.fewestReady]).toEqual([['a new 1', 'b new 1', 'c new 1'], 2]);
    expect(await scene.change()).toMatchObject({ to: '1', phase: 'done' });
    expect((await scene.settled(scene.store.get('fleets/shop/versions')))?.text).not.toContain('old');
  });

  it('does so with another first version, and when an older client writes it', async () => {
    const scene = new Scene();
    await scene.begin();
    const plan = { programs: { web: { command: ['web', 'old'], hosts: HOSTS } }, version: '2' };
    await scene.settled(scene.store.put('fleets/shop/plan', JSON.stringify(plan)));
    await scene.clock.run(60_000);
    expect([scene.starts, scene.fewestReady]).toEqual([['a old 2', 'b old 2', 'c old 2'], 2]);
  });

  it('is undone when the canary does not get ready, and is tried again only when it is set again', async () => {
    const scene = new Scene();
    await scene.begin();
    await scene.plan('bad');
    expect([scene.starts, scene.errors]).toMatchObject([['a bad 1', 'a old 1'], [{ code: 'change-undone' }]]);
    await scene.plan('bad');
    await scene.plan('old');
    expect([scene.starts.length, scene.fewestReady]).toEqual([4, 2]);
    expect(await scene.change()).toMatchObject({ phase: 'done' });
  });

  it('asks the gate with the version that runs, and is undone when that says bad', async () => {
    const asked = new Set<string>();
    const scene = new Scene({ gate: (version) => (asked.add(version), 'bad') });
    await scene.begin('old');
    await scene.plan('new', 60_000, {}, '7');
    expect([scene.starts, [...asked]]).toEqual([['a new 7', 'a old 1'], ['7']]);
  });

  it('takes the place of one that is under way, and goes back to what all have run', async () => {
    const scene = new Scene();
    await scene.begin();
    await scene.plan('new', 3000);
    await scene.plan('bad');
    expect(scene.starts).toEqual(['a new 1', 'a bad 1', 'a old 1']);
  });

  it('is the way back of the next one once all run it', async () => {
    const scene = new Scene({ rollout: { watchMs: 600_000 } });
    await scene.begin();
    await scene.plan('new');
    await scene.plan('bad');
    expect(scene.starts.slice(3)).toEqual(['a bad 1', 'a new 1']);
  });

  it('repairs all at once when none is ready', async () => {
    const scene = new Scene();
    await scene.begin('bad');
    await scene.plan('new', 500);
    expect(scene.starts).toHaveLength(3);
  });

  it('waits while the majority has none to spare, and can be aborted', async () => {
    const scene = new Scene();
    const members = await scene.begin();
    await scene.settled(members[2]!.close());
    await scene.plan('new');
    expect([scene.starts, (await scene.change())?.waitsFor]).toEqual([[], expect.stringContaining('c/web')]);
    await scene.settled(scene.fleet.abort());
    await scene.clock.run(60_000);
    expect([scene.starts, (await scene.change())?.phase]).toEqual([[], 'reverted']);
  });

  it('keeps the majority together with an upgrade', async () => {
    const scene = new Scene({ rollout: { canaryMs: 0 } });
    await scene.begin();
    await scene.settled(scene.fleet.deploy('2'));
    await scene.clock.run(2000);
    await scene.plan('new');
    const runs = [...scene.runs.values()].map(({ options, version }) => `${options.command[1]} ${version}`);
    expect([runs, scene.fewestReady]).toEqual([['new 2', 'new 2', 'new 2'], 2]);
  });

  it('is carried out beside a controller that is too old for it', async () => {
    const scene = new Scene();
    await scene.settled(new Election(scene.store, 'fleet-shop', { owner: 'c' }).campaign());
    const old = { programs: [{ name: 'web', state: 'ready', version: '1' }], controls: { waitsFor: null } };
    await scene.settled(scene.store.put('fleets/shop/hosts/c', JSON.stringify(old)));
    await scene.begin('old', ['a', 'b']);
    await scene.plan('new');
    expect([scene.starts, (await scene.change())?.phase]).toEqual([['a new 1', 'b new 1'], 'done']);
  });
});

it('a plan that needs no restart holds at once', async () => {
  const scene = new Scene();
  await scene.begin();
  const more = { stopMs: 5, restart: 'transient', ready: 'message' } as const;
  await scene.plan('old', 500, more);
  expect([scene.starts, await scene.change()]).toEqual([[], null]);
  expect([...scene.runs.values()]).toMatchObject(Array(3).fill({ options: more }));
});

it('a damaged plan is not quoted, and can be replaced', async () => {
  const scene = new Scene();
  await scene.settled(scene.store.put('fleets/shop/plan', '{"PASSWORD":hunter2}'));
  const error = await scene.rejection(scene.fleet.status());
  expect(error).toMatchObject({ code: 'state-damaged', message: expect.not.stringContaining('hunter2') });
  await scene.begin();
  expect(scene.runs.size).toBe(3);
});
