/**
 * The controller of a fleet: the elected agent that drives rollouts on all hosts. An upgrade rolls out a new version. A
 * plan change rolls out new program options from the fleet's plan, which says what runs where. The progress of both is
 * stored in one `FleetRecord`.
 */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import { changeText } from '../agent/events.ts';
import { Changes } from '../rollout/changes.ts';
import { Upgrades, type RolloutStatus, type UpgradeRules } from '../rollout/upgrades.ts';
import { membersOf, withPlan, type FleetRecord, type FleetView } from './view.ts';

/** The dependencies of a {@link Controller}. */
interface ControllerDependencies {
  readonly store: CoordinationStore;
  readonly prefix: string;
  readonly rules: UpgradeRules;
  readonly report: Report;
}

type Progress = Pick<RolloutStatus, 'waitsFor' | 'stuck'>;

/** Drives the upgrade and the plan change that are stored for a fleet. */
export class Controller {
  readonly #deps: ControllerDependencies;
  readonly #changes: Changes;
  #upgrades: Upgrades | null = null;
  #record: FleetRecord | null = null;
  /**
   * The revision of this controller's last write. Snapshots (`FleetView`) from before that write are ignored. It is
   * reset to -1 once a snapshot includes the write.
   */
  #lastWriteRevision = -1n;

  constructor(deps: ControllerDependencies) {
    this.#deps = deps;
    this.#changes = new Changes(deps.rules, deps.store.clock, deps.report);
  }

  /** Takes the next step, if one is due. Returns what the upgrade and the change wait for. */
  async next(view: FleetView, signal: AbortSignal): Promise<Record<'upgrade' | 'change', Progress>> {
    if (view.revision >= this.#lastWriteRevision || view.revision === 0n) {
      this.#record = this.#step(view);
      this.#lastWriteRevision = -1n; // from now on, an older snapshot means that the store has lost writes
      if (this.#record !== view.record) await this.#store(this.#record, view, signal);
    }
    const change = this.#record?.change;
    return {
      upgrade: progressOf(this.#upgrades?.status),
      change: progressOf(change && this.#changes.statusOf(change)),
    };
  }

  /**
   * Returns the fleet record after one step of the upgrade or the plan change. It never advances both at once, so that
   * each sees which members the other has stopped.
   */
  #step(view: FleetView): FleetRecord {
    const { record } = view;
    const planned = withPlan(view);
    if (planned !== record) return planned;
    const upgraded = this.#upgrade(view);
    if (upgraded !== record || record.change === undefined) return upgraded;
    const change = this.#changes.next(record.change, membersOf(view));
    return change === record.change ? record : { ...record, change: { ...change, plan: record.change.plan } };
  }

  #upgrade(view: FleetView): FleetRecord {
    const { rules, store, report } = this.#deps;
    const { change: _, sources: _sources, ...versions } = view.record;
    if (this.#upgrades?.matches(versions) !== true) {
      this.#upgrades?.close(); // an operator or another controller has changed the record
      this.#upgrades = new Upgrades(versions, rules, store.clock, report);
    }
    const before = this.#upgrades.record;
    const after = this.#upgrades.next(membersOf(view));
    return after === before ? view.record : { ...view.record, ...after };
  }

  async #store(record: FleetRecord, before: FleetView, signal: AbortSignal): Promise<void> {
    const { store, prefix, report } = this.#deps;
    const ifRevision = before.revision;
    try {
      this.#lastWriteRevision = await store.put(`${prefix}versions`, JSON.stringify(record), { ifRevision, signal });
      const change = record.change?.rollout;
      if (change?.phase === 'reverted' && before.record.change?.rollout?.phase !== 'reverted')
        report(new QuorateError('change-undone', changeText(change)));
    } catch (error) {
      if (!isQuorateError(error, 'conflict')) throw error; // on a conflict, continue from the stored record
    }
  }

  close(): void {
    this.#upgrades?.close();
    this.#changes.close();
  }
}

function progressOf(status: RolloutStatus | null | undefined): Progress {
  return { waitsFor: status?.waitsFor ?? null, stuck: status?.stuck ?? false };
}
