import { InvalidOptionError } from '../../core/errors.ts';
import type { Lease, PickView } from '../balancer.ts';
import { pickNodeWithView } from '../pick-view.ts';
import type { Group } from './group.ts';
import { Grouped, isLease, type GroupedOptions } from './grouped.ts';

/** Options of {@link Backups}. */
export interface BackupsOptions<Context = void> extends GroupedOptions<Context> {
  /** Returns whether a server is a backup. Called when the server is added. */
  readonly isBackup: (node: string) => boolean;
  /**
   * Whether all backups share the requests, like HAProxy's `allbackups`. Otherwise the first backup gets them all.
   *
   * @defaultValue false, as in HAProxy
   */
  readonly all?: boolean;
}

/**
 * Uses backup servers only while all other servers are down or drained, like `backup` in HAProxy. By default it picks the first
 * available backup, in the order in which they were added.
 *
 * A session that moved to a backup can stay there until it ends. While the other servers are only full, requests
 * wait for them, unless `waitWhenFull` is false. To spill over while some are still up, use `PriorityLevels`.
 *
 * A pick costs the same as in the inner balancer.
 */
export class Backups<Context = void> extends Grouped<boolean, Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'Backups';
  }

  /** Marks this as a layer that can follow the priorities of endpoints. @internal */
  readonly ranksGroups = true;
  readonly #isBackup: (node: string) => boolean;
  readonly #all: boolean;

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(options: BackupsOptions<Context>) {
    const { make, isBackup, all = false } = options;
    super(make, options.waitWhenFull ?? true);
    this.#isBackup = isBackup;
    this.#all = all;
  }

  /**
   * Picks a server that is not a backup, or else a backup.
   *
   * @throws NoNodeError if no server is available; OverloadedError if the available servers are full
   */
  pick(context: Context, view?: PickView): Lease {
    const found = this.attempt(this.group(false), context, view);
    if (isLease(found)) return found;
    const backups = this.group(true);
    const lease = backups && !this.#all ? this.#pickFirst(backups, view) : undefined;
    return lease ?? this.pickFromFirst([backups, this.group(false)], context, view);
  }

  /** Returns the server's group key: `true` for backups, and `false` for primary servers. @internal */
  protected keyOf(node: string): boolean {
    const backup = this.#isBackup(node);
    if (typeof backup !== 'boolean') throw new InvalidOptionError(`isBackup of ${node}`, backup, 'true or false');
    return backup;
  }

  /** Called when a group changes. This layer has no cached state to update. @internal */
  protected changed(): void {}

  /** Leases the first backup that can take the request. For falling back, each backup counts as a group of its own. */
  #pickFirst(backups: Group<boolean, Context>, view: PickView | undefined): Lease | undefined {
    for (const node of backups.healthy()) {
      const lease = backups.stateOf(node)!.available ? pickNodeWithView(backups.balancer, node, view) : undefined;
      if (lease !== undefined) return lease;
      this.checkMayLeave(backups, [node], view);
    }
    return undefined;
  }
}
