import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { Fleet, type Agent, type FleetOptions, type VersionSource } from '../../../src/entries/supervisor.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

/** A fleet on a virtual clock. Its agents start no process: each program is ready at once. */
class FleetFixture extends VirtualTime {
  readonly store = memoryStore({ clock: this.clock });
  readonly errors: unknown[] = [];
  readonly fleet: Fleet;
  /** The version of each program, by host. */
  readonly running: Record<string, Readonly<Record<string, string>>> = {};

  constructor(options: FleetOptions = {}) {
    super();
    const rollout = { canaryMs: 0, settleMs: 0, watchMs: 0 };
    this.fleet = new Fleet(this.store, 'shop', { rollout, onError: (error) => this.errors.push(error), ...options });
  }

  join(host: string) {
    const programs = () =>
      Object.entries(this.running[host] ?? {}).map(([name, version]) => ({ name, version, state: 'ready', ends: 0 }));
    const setPrograms = vi.fn((_: object, versions: Record<string, string>) => (this.running[host] = versions));
    const folders = new Set<string>();
    const fetch = vi.fn<Agent['fetch']>(async (version) => void folders.add(version));
    const downloads = { lacks: (version: string) => !folders.has(version) };
    const member = this.fleet.join(
      { setPrograms, fetch, downloads, status: () => ({ programs: programs() }) } as unknown as Agent,
      host,
    );
    onTestFinished(() => this.settled(member.close()));
    return { member, setPrograms, fetch };
  }

  async plan(...hosts: string[]): Promise<void> {
    await this.settled(this.fleet.set({ programs: { web: { command: ['web'], hosts } }, version: '1' }));
    await this.clock.run(1000);
  }

  async deploy(version: string, source?: VersionSource): Promise<void> {
    await this.settled(this.fleet.deploy(version, source));
    await this.clock.run(5000);
  }
}

describe('a fleet', () => {
  it.each([
    ['a plan', { programs: {}, owner: 'ann' }],
    ['programs.web', { programs: { web: { command: ['web'], hosts: ['a'], owner: 'ann' } } }],
  ])('refuses an unknown key in %s', async (name, plan) => {
    await expect(new FleetFixture().fleet.set(plan)).rejects.toThrow(`owner is not an option of ${name}`);
  });

  it('gives each agent only its own programs, and nothing before there is a plan', async () => {
    const scene = new FleetFixture();
    const [{ setPrograms }] = [scene.join('a'), scene.join('b')];
    await scene.clock.run(1000);
    expect(setPrograms).not.toHaveBeenCalled();
    await scene.plan('a');
    expect(scene.running).toEqual({ a: { web: '1' }, b: {} });
    expect(setPrograms.mock.calls).toEqual([[{ web: { command: ['web'] } }, { web: '1' }]]);
  });

  it('upgrades repeatedly, and gives the latest version to a host that is added later', async () => {
    const scene = new FleetFixture();
    for (const host of ['a', 'b', 'c']) scene.join(host);
    await scene.plan('a', 'b');
    for (const version of ['2', '10', '1.1']) {
      await scene.deploy(version);
      expect(scene.running).toEqual({ a: { web: version }, b: { web: version }, c: {} });
    }
    await scene.plan('a', 'b', 'c');
    expect([scene.running['c'], scene.errors]).toEqual([{ web: '1.1' }, []]);
  });

  it('accepts a repeated deploy of the same version during a rollout, but rejects another version', async () => {
    const scene = new FleetFixture({ gate: () => 'unknown' });
    scene.join('a');
    expect(await scene.rejection(scene.fleet.deploy('2'))).toMatchObject({ code: 'no-versions' });
    await scene.plan('a');
    await scene.deploy('2');
    await scene.deploy('2');
    expect(await scene.rejection(scene.fleet.deploy('3'))).toMatchObject({ code: 'rollout-running' });
    await scene.settled(scene.fleet.abort());
    await scene.clock.run(5000);
    expect(scene.running).toEqual({ a: { web: '1' } });
    expect(await scene.rejection(scene.fleet.abort())).toMatchObject({ code: 'no-rollout' });
  });

  it('does not overwrite an upgrade that began at the same time', async () => {
    const scene = new FleetFixture();
    await scene.plan('a');
    const both = await scene.settled(Promise.allSettled([scene.fleet.deploy('2'), scene.fleet.deploy('3')]));
    expect(both).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'rollout-running' } }]);
  });

  it('completes an upgrade after a lost store response, and clears the problem', async () => {
    const scene = new FleetFixture();
    const members = [scene.join('a'), scene.join('b')];
    await scene.plan('a', 'b');
    await scene.settled(scene.fleet.deploy('2'));
    const put = scene.store.put.bind(scene.store);
    const lost = new QuorateError('timeout', 'no answer', { outcome: 'unknown' });
    vi.spyOn(scene.store, 'put').mockImplementationOnce(async (...values) => {
      await put(...values);
      throw lost;
    });
    await scene.clock.run(20_000);
    expect([scene.running, scene.errors]).toEqual([{ a: { web: '2' }, b: { web: '2' } }, [lost]]);
    expect(members.map(({ member }) => member.status())).toMatchObject([{ problem: null }, { problem: null }]);
  });

  it('backs off when its watch keeps ending', async () => {
    const scene = new FleetFixture();
    const watch = vi.spyOn(scene.store, 'watch').mockImplementation(async function* () {} as never);
    scene.join('a');
    await scene.clock.run(10_000);
    expect(watch.mock.calls.length).toBeLessThan(15);
  });

  it('leaves out a host whose record is not valid', async () => {
    const scene = new FleetFixture();
    await scene.settled(
      Promise.all(['{', 'null', '{}'].map((text, i) => scene.store.put(`fleets/shop/hosts/h${i}`, text))),
    );
    expect((await scene.settled(scene.fleet.status())).hosts).toEqual([]);
  });

  it.each([
    [{ programs: { web: { command: ['x'] } } }, 'programs.web.hosts is undefined'],
    [{ programs: { web: { command: ['x'], hosts: ['a/b'] } } }, 'programs.web.hosts is "a/b"'],
    [{ programs: {}, version: '..' }, 'version is'],
    [{ programs: { a: { command: ['x'], hosts: [] }, b: { command: ['x'], hosts: [1] } } }, 'programs.b.hosts is 1'],
    [{ programs: { web: { hosts: [] } } }, 'programs.web.command'],
  ])('refuses the plan %j', async (plan, message) => {
    await expect(new Fleet(memoryStore(), 'shop').set(plan as never)).rejects.toThrow(message);
  });
});

it('a fleet refuses an upgrade while a program has no version to roll back to', async () => {
  const scene = new FleetFixture();
  scene.join('a');
  await scene.settled(scene.fleet.set({ programs: { web: { command: ['web'], hosts: ['a'] } } }));
  await scene.clock.run(500);
  expect(scene.running).toEqual({ a: {} });
  expect(await scene.rejection(scene.fleet.deploy('2'))).toMatchObject({ code: 'no-versions' });
});

it('a fleet accepts a new deploy when a rollback is stuck', async () => {
  const scene = new FleetFixture();
  await scene.plan('a');
  await scene.deploy('2');
  await scene.settled(scene.fleet.abort());
  await scene.settled(
    scene.store.put('fleets/shop/hosts/a', JSON.stringify({ programs: [], controls: { stuck: true } })),
  );
  await scene.deploy('3');
  expect((await scene.settled(scene.fleet.status())).rollout).toMatchObject({ to: '3', phase: 'forward' });
});

it('a fleet does not replace a plan that it could not read', async () => {
  const scene = new FleetFixture();
  vi.spyOn(scene.store, 'list').mockRejectedValueOnce(new Error('away'));
  expect(await scene.rejection(scene.fleet.set({ programs: {} }))).toMatchObject({ message: 'away' });
});

it('a member that loses its sessions re-registers, and another member becomes the controller', async () => {
  const scene = new FleetFixture();
  const opened = vi.spyOn(scene.store, 'openSession');
  scene.join('a');
  await scene.plan('a');
  const sessions = await Promise.all(opened.mock.results.map(({ value }) => value));
  scene.join('b');
  await scene.clock.run(500);
  for (const session of sessions) await scene.settled(session.close());
  await scene.clock.run(2000);
  expect(await scene.settled(scene.fleet.status())).toMatchObject({ controller: 'b', missing: [] });
});

it('a member reports which jobs have finished, and which programs lead', async () => {
  const scene = new FleetFixture();
  const facts = { name: 'job', state: 'exited', version: '1', leader: true, ends: 2 };
  const programs = [0, 1].map((code) => ({ ...facts, lastEnd: { code } }));
  const member = scene.fleet.join({ status: () => ({ programs }) } as never, 'a');
  onTestFinished(() => scene.settled(member.close()));
  await scene.clock.run(500);
  expect(member.status()?.hosts[0]?.programs).toEqual([{ ...facts, finished: true }, facts]);
});

describe('a deploy with a URL', () => {
  const source = { url: 'http://127.0.0.1/shop.tgz', sha256: 'a'.repeat(64) };

  it('downloads the version on each host in the plan, including hosts added later', async () => {
    const scene = new FleetFixture();
    const hosts = ['a', 'b', 'unplanned'].map((host) => scene.join(host));
    await scene.plan('a', 'b');
    for (const version of ['2', '3', '4']) await scene.deploy(version, source);
    expect(hosts.map(({ fetch }) => fetch.mock.calls.length)).toEqual([3, 3, 0]);
    const stored = await scene.settled(scene.store.get('fleets/shop/versions'));
    expect(JSON.parse(stored!.text)).toMatchObject({ sources: [{ version: '2' }, { version: '3' }, { version: '4' }] });
    await scene.plan('a', 'b', 'c');
    const { fetch, setPrograms } = scene.join('c');
    fetch.mockRejectedValueOnce(new Error('cut'));
    await scene.clock.run(5000);
    expect([scene.running['c'], fetch.mock.calls.map(([version]) => version)]).toEqual([{ web: '4' }, ['4', '4']]);
    expect(setPrograms).toHaveBeenCalledAfter(fetch);
  });

  it('is not rolled back for a new host that downloads slowly', async () => {
    const scene = new FleetFixture({ rollout: { readyMs: 2000 } });
    scene.join('a');
    await scene.plan('a');
    await scene.deploy('2', source);
    scene.join('b').fetch.mockImplementation(() => new Promise(() => {}));
    await scene.plan('a', 'b');
    await scene.clock.run(70_000);
    expect((await scene.settled(scene.fleet.status())).rollout).toMatchObject({
      phase: 'forward',
      from: { 'b/web': '1' },
    });
  });

  it("cancels the other downloads and starts no upgrade when one host's download fails", async () => {
    const scene = new FleetFixture();
    scene.join('a');
    scene
      .join('b')
      .fetch.mockImplementation(
        () => new Promise((_, reject) => scene.clock.after(3000, () => reject(new Error('cut')))),
      );
    const endless = scene.join('c').fetch.mockReturnValue(new Promise(() => {}));
    await scene.plan('a', 'b', 'c');
    expect(await scene.rejection(scene.fleet.deploy('2', source))).toMatchObject({ message: 'b: cut' });
    await scene.clock.run(500);
    expect((await scene.settled(scene.fleet.status())).rollout).toBeNull();
    expect(endless.mock.lastCall![2]!.signal!.aborted).toBe(true);
  });

  it('is refused without a plan, and without agents', async () => {
    const scene = new FleetFixture();
    const refusal = () => scene.rejection(scene.fleet.deploy('2', source));
    expect(await refusal()).toMatchObject({ code: 'no-versions' });
    await scene.plan('a');
    expect(await refusal()).toMatchObject({ code: 'no-agent' });
  });
});

it('aborting a second deploy rolls back to the first, even if the first was still being monitored', async () => {
  const scene = new FleetFixture({ rollout: {} });
  scene.join('a');
  await scene.plan('a');
  for (const version of ['2', '3']) await scene.deploy(version);
  await scene.settled(scene.fleet.abort());
  scene.join('b');
  await scene.plan('a', 'b');
  expect(scene.running).toEqual({ a: { web: '2' }, b: { web: '2' } });
});

it.each([
  [true, '2'],
  [false, '1'],
])('with one of three hosts down and stateless=%s, a deploy leaves version %s running', async (stateless, web) => {
  const scene = new FleetFixture();
  for (const host of ['a', 'b']) scene.join(host);
  await scene.settled(
    scene.fleet.set({ programs: { web: { command: ['web'], hosts: [...'abc'], stateless } }, version: '1' }),
  );
  await scene.clock.run(1000);
  await scene.deploy('2');
  expect(scene.running).toEqual({ a: { web }, b: { web } });
});
