import type { NodeId } from '../../../src/entries/core.ts';
import { formatGpid, type Gpid } from '../../../src/entries/id.ts';
import {
  create,
  initialState,
  type Member,
  type MembershipCommand,
  type MembershipMachine,
  type MembershipMachineOptions,
  type MembershipMessage,
  type MembershipOutput,
  type MembershipState,
} from '../../../src/entries/membership.ts';
import { Simulation, type SimulatedHost, type SimulationOptions } from '../../../src/entries/testing.ts';

type Host = SimulatedHost<MembershipCommand, never, MembershipState, Process, null>;

/** One incarnation of a member's process. */
export interface Process {
  readonly run: string;
  readonly machine: MembershipMachine;
}

/** Output types that are not recorded, because large groups produce too many. */
const UNRECORDED: ReadonlySet<string> = new Set(['joined', 'answered', 'synced']);

/** An output, with the member that emitted it and the time. */
export interface RecordedOutput {
  readonly at: number;
  readonly by: NodeId;
  readonly output: MembershipOutput;
}

export interface GroupOptions extends Partial<Omit<SimulationOptions, 'nodes'>> {
  readonly size: number;
  readonly options?: Partial<MembershipMachineOptions>;
  /** The members that each member joins at startup. @defaultValue the first member */
  readonly seeds?: readonly NodeId[];
}

/** A simulated group. The network is fault-free unless the options say otherwise. */
export class Group {
  readonly simulation;
  readonly names: readonly NodeId[];
  readonly told: RecordedOutput[] = [];
  readonly #runs = new Map<NodeId, number>();
  readonly #options: GroupOptions;
  #started = false;

  constructor(options: GroupOptions) {
    this.#options = options;
    const { size, seed = 1, conditions = {}, faults = [], onEvent } = options;
    this.names = Array.from({ length: size }, (_, i) => `m${i}`);
    const calm = { latencyMs: [0.1, 1], delayed: 0, loss: 0, duplication: 0, clockDrift: 0 } as const;
    this.simulation = new Simulation<
      MembershipMessage,
      MembershipCommand,
      MembershipOutput,
      never,
      MembershipState,
      Process,
      null
    >(
      {
        seed,
        nodes: this.names,
        conditions: { ...calm, ...conditions },
        faults,
        ...(onEvent === undefined ? {} : { onEvent }),
      },
      {
        start: (id) => this.#start(id),
        deliver: ({ id: by }, output) => {
          if (!UNRECORDED.has(output.type)) this.told.push({ at: this.simulation.now, by, output });
        },
        check() {},
      },
    );
    this.#started = true;
    for (const id of this.names) this.#join(id);
  }

  host(name: NodeId): Host {
    return this.simulation.nodes.get(name)!;
  }

  machine(name: NodeId): MembershipMachine {
    return this.host(name).application.machine;
  }

  /** Returns one member's view of another. */
  view(by: NodeId, of: NodeId): Member | undefined {
    return this.machine(by).member(of);
  }

  /** Describes each pair of running members in which one does not see the other's current process as alive. */
  staleViews(): string[] {
    const up = this.names.filter((name) => this.host(name).up);
    return up.flatMap((by) =>
      up.flatMap((of) => {
        const { self } = this.machine(of);
        const known = this.view(by, of);
        const isKnown = by === of || (known?.state === 'alive' && known.run === self.run);
        return isKnown ? [] : [`${by} thinks that ${of} is ${known?.state ?? 'unknown'}`];
      }),
    );
  }

  /** Returns the recorded outputs of a type, optionally only those about one member. */
  outputsOf(type: MembershipOutput['type'], of?: NodeId): RecordedOutput[] {
    return this.told.filter(
      ({ output }) => output.type === type && (of === undefined || ('member' in output && output.member.name === of)),
    );
  }

  #start(id: NodeId): { machine: MembershipMachine; application: Process } {
    const now = this.#started ? this.simulation.now : 0;
    const number = (this.#runs.get(id) ?? 0) + 1;
    this.#runs.set(id, number);
    const gpid: Gpid = {
      ip: '10.0.0.1',
      port: 1 + this.names.indexOf(id),
      startTimeUs: 1_700_000_000_000_000 + Math.floor(now * 1000),
      pid: number,
    };
    const { seed = 1, options = {} } = this.#options;
    const complete = { gpid, name: id, address: `10.0.0.1:${gpid.port}`, seed: seed + 1000 * number, ...options };
    const machine = create(complete, initialState(complete));
    if (this.#started) this.simulation.after(0.001, () => this.#join(id));
    return { machine, application: { run: formatGpid(gpid), machine } };
  }

  #join(id: NodeId): void {
    this.host(id).command({ type: 'join', seeds: this.#options.seeds ?? [this.names[0]!] });
  }
}
