import type { NodeId } from '../../../src/entries/core.ts';
import * as primaryBackup from '../../../src/entries/primary-backup.ts';
import type { Link, TraceEvent } from '../../../src/entries/testing.ts';
import type { LeaderLogOutput } from '../../../src/raft/leader-log/commands.ts';
import { voterIdsIn } from '../../../src/raft/leader-log/configuration.ts';
import type { FailoverCommand } from '../../../src/services/primary-backup/messages.ts';
import type { SimulatedNode } from '../../../src/tools/testing/simulation/node.ts';
import { LogCluster, runCluster, type Host, type LogModule, type RunResult } from '../../raft/raft-simulation.ts';
import type { Request } from '../../raft/request-tracker.ts';
import { SimulatedStore } from './simulated-store.ts';
import { RegisterClients } from './simulation-clients.ts';
import { PrimaryBackupInvariants } from './simulation-invariants.ts';
import type { OperatorCommand, Scenario } from './simulation-scenario.ts';

/** The statistics of a run, in addition to Raft's. */
export interface PrimaryBackupResult extends RunResult {
  /** Successful calls of `promote`. */
  readonly promotions: number;
  /** Store writes that took effect although the sender saw a failure. */
  readonly hiddenWrites: number;
  /** Calls in the history that was checked. */
  readonly calls: number;
  /**
   * In asynchronous mode, the acknowledged entries that were lost. `rewinds` counts the restarts that discarded them.
   */
  readonly lost: number;
  readonly rewinds: number;
}

/**
 * Runs a primary and its backups through the faults of a scenario, heals them, and requires that all are in sync again.
 */
export function runScenario(scenario: Scenario, onEvent?: (event: TraceEvent) => void): PrimaryBackupResult {
  const cluster = new PrimaryBackupCluster(scenario, new PrimaryBackupInvariants(scenario.options.acks === 0), onEvent);
  return { ...runCluster(cluster), ...cluster.counts() };
}

const stateOf = (host: Host): primaryBackup.PrimaryBackupState => host.state() as primaryBackup.PrimaryBackupState;

/** Casts a failover command: `LogCluster` is typed for log commands only, but forwards any command. */
const asRequest = (command: FailoverCommand): Request => command as unknown as Request;

class PrimaryBackupCluster extends LogCluster {
  readonly #scenario: Scenario;
  readonly #invariants: PrimaryBackupInvariants;
  readonly #store: SimulatedStore;
  readonly #clients = new RegisterClients(this);
  #promotions = 0;
  #rewinds = 0;

  constructor(scenario: Scenario, invariants: PrimaryBackupInvariants, onEvent?: (event: TraceEvent) => void) {
    super(scenario, primaryBackup as unknown as LogModule, onEvent, invariants);
    this.#scenario = scenario;
    this.#invariants = invariants;
    this.#store = new SimulatedStore(this.simulation, scenario.store, (record, before) => {
      onEvent?.({ at: this.simulation.now, node: 'store', what: { type: 'written', ...record } });
      invariants.checkRecord(record, before);
    });
    invariants.watch(this.simulation.nodes, (host) => !this.living().includes(host) || host.disk.records.length === 0);
    invariants.onApplied = (...what) => this.#clients.onApplied(...what);
  }

  override run(): void {
    const { orders, isolations, faultyMs, inOrder, options } = this.#scenario;
    for (const order of orders) this.simulation.after(order.at, () => this.#sendCommand(order));
    for (const { at, ms } of isolations) this.simulation.after(at, () => this.#isolatePrimary(ms));
    if (!inOrder && options.acks !== 0) this.#clients.start(faultyMs + 300);
    this.simulation.after(faultyMs, () => {
      this.#store.heal();
      if (options.failover === 'manual') this.#runOperator();
    });
    super.run();
    this.#clients.requireLinearizable();
    if (this.result().recoverable) this.#invariants.requireLossesKnown(this.members());
  }

  counts(): Omit<PrimaryBackupResult, keyof RunResult> {
    const { hiddenWrites } = this.#store;
    const { lost } = this.#invariants;
    return { promotions: this.#promotions, hiddenWrites, calls: this.#clients.answered, lost, rewinds: this.#rewinds };
  }

  /** Submits a client request, usually to a member that believes it is the primary. */
  submit(request: (id: number) => Request): { host: Host; id: number } | null {
    const hosts = [...this.simulation.nodes.values()].filter(({ up }) => up);
    const leaders = hosts.filter((host) => host.state().role === 'leader');
    const host = this.#pick(leaders.length > 0 && this.simulation.random() < 0.8 ? leaders : hosts);
    return host === undefined ? null : { host, id: this.request(host, request) };
  }

  #pick(hosts: readonly Host[]): Host | undefined {
    return hosts[Math.floor(hosts.length * this.simulation.random())];
  }

  #sendCommand({ type, node }: Omit<OperatorCommand, 'at'>): void {
    const host = this.simulation.nodes.get(node)!;
    if (host.up) this.request(host, (id) => asRequest(type === 'leave' ? { type, id } : { type, id, force: false }));
  }

  /** Cuts the primary off from the store too, so that it can neither continue alone nor learn of its successor. */
  #isolatePrimary(ms: number): void {
    const primary = this.#store.register.record?.primary;
    if (primary === undefined) return;
    const links = [...this.simulation.nodes.keys()].flatMap((id): Link[] => [
      [primary, id],
      [id, primary],
    ]);
    this.simulation.fault({ type: 'cut', links, ms });
    this.#store.cut(primary, ms);
  }

  /** Simulates an operator under manual failover: promotes random members while there is no primary. */
  #runOperator(): void {
    const living = this.living();
    const host = living.some((one) => one.state().role === 'leader') ? undefined : this.#pick(living);
    if (host !== undefined) this.#sendCommand({ type: 'promote', node: host.id });
    this.simulation.after(300, () => this.#runOperator());
  }

  override deliver(host: Host, output: primaryBackup.PrimaryBackupOutput | LeaderLogOutput): void {
    switch (output.type) {
      case 'readRecord':
      case 'writeRecord': {
        const { application } = host;
        return this.#store.send(host.id, output, (answer) => {
          if (host.up && host.application === application) host.command(asRequest(answer));
        });
      }
      case 'lostRange':
        return this.#invariants.checkLostRange(host, output.range);
      case 'rewind':
        this.#rewinds++;
        return this.#restart(host, 0, 1);
      case 'left':
        this.#restart(host, 3, 300 * this.simulation.random());
        break;
      case 'promoted':
        this.#promotions++;
        break;
      case 'checkpoint':
        this.#invariants.checkpointed(host, output.index);
        break;
      default:
    }
    super.deliver(host, output as LeaderLogOutput);
    this.#clients.onOutput(host, output as LeaderLogOutput);
  }

  /** Restarts a host. This does not count as a fault, so it also happens after healing. */
  #restart(host: Host, afterMs: number, downMs: number): void {
    const { id: node, application } = host;
    this.simulation.after(afterMs, () => {
      const stoppable = host as unknown as Pick<
        SimulatedNode<never, never, never, never, never, never, never>,
        'applyFault'
      >;
      if (host.up && host.application === application) stoppable.applyFault({ type: 'crash', node, downMs });
    });
  }

  /**
   * Whether enough in-sync members still have their disks to take over, and enough voters to commit. Only lost disks
   * excuse a failure to recover.
   */
  protected override canRecover(): boolean {
    const living = this.living();
    const isLiving = (id: NodeId): boolean => living.some((host) => host.id === id);
    const { record } = this.#store.register;
    if (record === null) return this.#scenario.ids.every(isLiving);
    const { inSync, copies } = record;
    if (!inSync.some(isLiving)) return false;
    const { acks, minInSync = 1 } = this.#scenario.options;
    const least = typeof acks === 'number' && acks > 0 ? acks + 1 : minInSync;
    const latest = this.#invariants.latestConfiguration;
    const open = living
      .flatMap((host) => host.state().configurations)
      .filter(({ index }) => index > (latest?.index ?? 0));
    return [...(latest === null ? [] : [latest]), ...open].every(({ configuration }) => {
      const all = voterIdsIn(configuration);
      if ([...all, ...inSync].every(isLiving)) return true;
      const left = configuration.voters.map(({ id }) => id).filter(isLiving);
      return (
        left.length >= Math.min(least, all.length) &&
        inSync.filter((id) => left.includes(id)).length > inSync.length - copies
      );
    });
  }

  protected override missing(index: number): string | null {
    const { record } = this.#store.register;
    const missing = super.missing(index);
    if (missing !== null) return `${missing}; the record is ${JSON.stringify(record)}`;
    const { inSync, start, epoch, primary } = record!;
    const voters = voterIdsIn(this.simulation.nodes.get(primary)!.state().configurations.at(-1)!.configuration);
    const out = this.members().filter(({ id }) => voters.includes(id) && !inSync.includes(id));
    if (out.length > 0) return `${out.map(({ id }) => id).join(', ')} is not in the in-sync set`;
    if (inSync.some((id) => !voters.includes(id))) return 'a former voter stays in the in-sync set';
    if (start.term !== epoch) return `the record lacks the start of epoch ${epoch}`;
    const unsure = this.members().find((host) => (stateOf(host).acknowledged?.term ?? epoch) < epoch);
    return unsure === undefined ? null : `${unsure.id} does not find out what it has lost`;
  }
}
