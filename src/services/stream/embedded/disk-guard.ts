/** Protects the members of an embedded stream cluster from running out of disk space. */
import type { Clock } from '../../../core/clock.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { seeRecoveryGuide } from '../../../host/log/log-errors.ts';
import type { DiskUsage } from '../../../host/log/node-internals.ts';
import { parseCapacity } from '../../../replication/state/capacity.ts';
import type { Peers } from '../../../replication/state/peers.ts';
import { streamFull } from '../errors.ts';
import type { StreamsMachine } from './machine.ts';
import { recordCountOf, type AppendChange } from './protocol.ts';

/** A tenth of the disk, up to this limit, is left free as a margin for the writes of other components. */
const MAX_MARGIN_BYTES = 256 * 1024 ** 2;

/** Upper bounds for the overhead of a record's frame and of a command's log entry. */
const [FRAME_BYTES, ENTRY_BYTES] = [100, 300];

/** Measurements are refreshed in the background after `RENEW_MS`, and are not trusted after `STALE_MS`. */
const [RENEW_MS, STALE_MS] = [500, 2000];

/** How long the leader waits for a member's measurement. */
const MEASURE_TIMEOUT_MS = 250;

/** A member checks its own disk each time its log has grown by this much. */
const CHECK_BYTES = 64 * 1024;

interface DiskGuardDeps {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly machine: Pick<StreamsMachine<unknown>, 'sizes'>;
  readonly measure: () => DiskUsage | null;
}

/**
 * Rejects appends before any member's disk fills up. A record file can only be deleted after a snapshot, so space for
 * that snapshot must stay free. The leader checks before an append enters the log, so members of all versions still
 * apply the same commands.
 */
export class DiskGuard {
  /** Sends requests to the other members. Set once the member is open, if it has a disk. */
  peers: Pick<Peers, 'others' | 'reachable' | 'ask'> | undefined;
  readonly #deps: DiskGuardDeps;
  /** For each member, how high `#admittedBytes` may grow before its disk has only the reserved space left. */
  #admissionLimits = new Map<NodeId, number>();
  /** The running total of the disk space of all admitted appends. */
  #admittedBytes = 0;
  /** The running total of the disk space of the appends that have finished. */
  #completedBytes = 0;
  #measuredAt = -Infinity;
  #measuring: Promise<void> | undefined;
  /**
   * The disk measurement that an append is waiting for. Later appends wait for it too, so that they do not overtake.
   */
  #awaitedMeasurement: Promise<void> | undefined;
  #checkedAtBytes = 0;

  constructor(deps: DiskGuardDeps) {
    this.#deps = deps;
  }

  /** How many bytes appends must leave free: twice the last snapshot, the state's growth since then, and a margin. */
  reserveOf(disk: DiskUsage): number {
    const { snapshot, growth } = this.#deps.machine.sizes;
    return 2 * snapshot + growth + marginOf(disk);
  }

  /** Whether free space is close to the reserve, in which case this member reclaims space immediately. */
  isLow(disk = this.#deps.measure()): boolean {
    return disk !== null && this.#spareBytesOf(disk) < marginOf(disk);
  }

  /** Whether space is low, and a snapshot would fit and would free a useful amount of the log. */
  shouldCompact(): boolean {
    const { snapshot, log } = this.#deps.machine.sizes;
    if (Math.abs(log - this.#checkedAtBytes) < CHECK_BYTES) return false;
    this.#checkedAtBytes = log;
    const disk = this.#deps.measure();
    if (disk === null || !this.isLow(disk)) return false;
    return log > (snapshot + marginOf(disk)) / 4 && disk.limit - disk.used > snapshot;
  }

  /** Runs an append if all reachable members have space for it. @throws QuorateError with code `stream-full` */
  async admit(request: AppendChange, append: () => Promise<unknown>): Promise<unknown> {
    // A record is written twice: to the log, and to its file.
    const bytes = 2 * request.records.length + FRAME_BYTES * recordCountOf(request) + ENTRY_BYTES;
    const age = this.#deps.clock.now() - this.#measuredAt;
    if (age > STALE_MS || this.#findFullMember(bytes) !== undefined) this.#awaitedMeasurement = this.#measure();
    else if (age > RENEW_MS) void this.#measure();
    if (this.#awaitedMeasurement !== undefined) await this.#awaitedMeasurement;
    this.#awaitedMeasurement = undefined;
    const member = this.#findFullMember(bytes);
    if (member !== undefined) {
      const remedy = `enlarge it, or remove records with quorate stream trim ${seeRecoveryGuide('full-disk')}`;
      throw streamFull(request, `the disk of the member ${member} is nearly full; ${remedy}`);
    }
    this.#admittedBytes += bytes;
    return append().finally(() => (this.#completedBytes += bytes));
  }

  #findFullMember(bytes: number): NodeId | undefined {
    for (const [member, ceiling] of this.#admissionLimits) if (this.#admittedBytes + bytes > ceiling) return member;
    return undefined;
  }

  #spareBytesOf(disk: DiskUsage): number {
    return disk.limit - disk.used - this.reserveOf(disk);
  }

  #measure(): Promise<void> {
    return (this.#measuring ??= this.#measureAll().finally(() => (this.#measuring = undefined)));
  }

  /**
   * Measures the disks of all reachable members. A member that is down does not block appends. A connected but slow
   * member keeps its last measurement.
   */
  async #measureAll(): Promise<void> {
    const { id, clock, measure } = this.#deps;
    const [peers, completed] = [this.peers!, this.#completedBytes];
    const ceilingOf = async (member: NodeId): Promise<[NodeId, number]> => {
      const disk = member === id ? measure() : await this.#fetchUsage(member);
      return [member, disk ? completed + this.#spareBytesOf(disk) : (this.#admissionLimits.get(member) ?? Infinity)];
    };
    this.#admissionLimits = new Map(await Promise.all([id, ...peers.reachable(peers.others)].map(ceilingOf)));
    this.#measuredAt = clock.now();
  }

  async #fetchUsage(member: NodeId): Promise<DiskUsage | undefined> {
    const answer = await this.peers!.ask(member, { $cluster: 'capacity' }, { timeoutMs: MEASURE_TIMEOUT_MS }).catch(
      () => undefined, // the member's last measurement stays
    );
    return parseCapacity(answer).find(({ resource }) => resource === 'disk');
  }
}

function marginOf({ limit }: DiskUsage): number {
  return Math.min(limit / 10, MAX_MARGIN_BYTES);
}
