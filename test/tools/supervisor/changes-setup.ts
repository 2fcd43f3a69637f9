import { onTestFinished } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import {
  Fleet,
  type Agent,
  type FleetOptions,
  type FleetProgram,
  type ProgramOptions,
} from '../../../src/entries/supervisor.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const START_MS = 1000;
export const HOSTS = ['a', 'b', 'c'];

/**
 * A fleet on a virtual clock, with one program that takes a second to start. The program never becomes ready if its
 * argument is `bad`.
 */
export class FleetChangeFixture extends VirtualTime {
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

  /** Joins the hosts, applies an initial plan, then resets `starts` and `fewestReady`. */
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
