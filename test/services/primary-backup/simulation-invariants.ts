import type { NodeId } from '../../../src/entries/core.ts';
import type { EpochRecord, LostRange } from '../../../src/entries/primary-backup.ts';
import { isEntry, type Entry } from '../../../src/entries/raft.ts';
import { InvariantViolation } from '../../../src/entries/testing.ts';
import { termAt } from '../../../src/raft/leader-log/log.ts';
import { formatRecord, MAX_ENDS } from '../../../src/services/primary-backup/record.ts';
import { RaftInvariants } from '../../raft/raft-invariants.ts';
import type { Application, Host } from '../../raft/raft-simulation.ts';

/** The progress of one epoch's primary in asynchronous mode. */
interface Epoch {
  readonly primary: Host;
  /**
   * The last index that the primary wrote. `acknowledged` is the last that it applied, and so confirmed to a client.
   */
  written: number;
  acknowledged: number;
  readonly reports: LostRange[];
}

/** Checks Raft's invariants, the epoch record's invariants and the guarantees of asynchronous mode. */
export class PrimaryBackupInvariants extends RaftInvariants {
  /** How many acknowledged entries were lost. */
  lost = 0;
  /** Called for each entry that a state machine applies, with its digest before and after. */
  onApplied: (host: Host, entry: Entry, before: number, after: number) => void = () => undefined;
  readonly #isAsynchronous: boolean;
  readonly #epochs = new Map<number, Epoch>();
  readonly #claims = new Map<number, NodeId>();
  /** The last committed entry of each epoch. */
  readonly #ends = new Map<number, number>();
  #hasLostDisk: (host: Host) => boolean = () => false;
  #last = { term: 0, index: 0 };
  #record: EpochRecord | null = null;
  #has: (id: NodeId, term: number, index: number) => boolean = () => true;

  constructor(isAsynchronous: boolean) {
    super();
    this.#isAsynchronous = isAsynchronous;
  }

  /** Registers the hosts. A host that has lost its disk is exempt from the checks for missing entries. */
  watch(hosts: ReadonlyMap<NodeId, Host>, hasLostDisk: (host: Host) => boolean): void {
    this.#hasLostDisk = hasLostDisk;
    this.#has = (id, term, index) => hasLostDisk(hosts.get(id)!) || isOnDisk(hosts.get(id)!, term, index);
  }

  override written(host: Host, writes: readonly Parameters<typeof isEntry>[0][]): void {
    super.written(host, writes);
    const last = writes.findLast(isEntry);
    if (last !== undefined && this.#claims.get(last.term) === host.id) {
      const epoch = this.#epochOf(host, last.term);
      epoch.written = Math.max(epoch.written, last.index);
    }
  }

  #epochOf(primary: Host, term: number): Epoch {
    if (!this.#epochs.has(term)) this.#epochs.set(term, { primary, written: 0, acknowledged: 0, reports: [] });
    return this.#epochs.get(term)!;
  }

  override check(host: Host): void {
    super.check(host);
    const { role, currentTerm, commitIndex, log } = host.state();
    if (role === 'leader' && this.#claims.get(currentTerm) !== host.id)
      throw new InvariantViolation(`${host.id} leads in epoch ${currentTerm}, which the store has not given to it`);
    if (commitIndex <= this.#last.index) return;
    for (let index = this.#last.index + 1; index <= commitIndex; index++) this.#ends.set(termAt(log, index)!, index);
    this.#last = { term: termAt(log, commitIndex)!, index: commitIndex };
    this.#checkCopies();
  }

  /** Checks a record that the store has just accepted. */
  checkRecord(record: EpochRecord, before: EpochRecord | null): void {
    const { epoch, primary, start, ends } = (this.#record = record);
    const violated = (what: string): Error => new InvariantViolation(`${what}: ${formatRecord(record)}`);
    if (epoch < (before?.epoch ?? 0)) throw violated('the epoch went back');
    if ((this.#claims.get(epoch) ?? primary) !== primary) throw violated('an epoch was given out twice');
    this.#claims.set(epoch, primary);
    this.#checkCopies();
    if (start.index > (this.#ends.get(start.term) ?? 0)) throw violated('the start is not committed');
    const wrong = ends.find(({ term, index }) => term >= start.term || this.#ends.get(term) !== index);
    if (wrong !== undefined) throw violated(`epoch ${wrong.term} has not ended there`);
  }

  /** Checks that at least `copies` in-sync members have every committed entry. */
  #checkCopies(): void {
    const { term, index } = this.#last;
    const { inSync, copies } = this.#record!;
    const holders = inSync.filter((id) => index === 0 || this.#has(id, term, index));
    if (holders.length >= copies) return;
    throw new InvariantViolation(
      `only [${holders.join()}] have the committed entry ${index}: ${formatRecord(this.#record!)}`,
    );
  }

  override applied(host: Host, application: Application, entry: Entry): number {
    const { role, currentTerm, commitIndex } = host.state();
    const isOwn = role === 'leader' && entry.term === currentTerm;
    if (entry.index > commitIndex && !(this.#isAsynchronous && isOwn && isOnDisk(host, entry.term, entry.index)))
      throw new InvariantViolation(`${host.id} applies ${entry.index}, which is not committed`);
    if (isOwn) this.#epochOf(host, entry.term).acknowledged = entry.index;
    const digest = super.applied(host, application, entry);
    this.onApplied(host, entry, application.digest, digest);
    return digest;
  }

  /** Skips entries that a primary applies before they commit, since they may be lost. All other digests must match. */
  protected override compareDigest(host: Host, index: number, digest: number): void {
    const { role, commitIndex } = host.state();
    if (role !== 'leader' || index <= commitIndex) super.compareDigest(host, index, digest);
  }

  /** Checks that a snapshot about to be stored contains only committed entries. */
  checkpointed(host: Host, index: number): void {
    const { snapshot } = host.application;
    this.check(host); // picks up the commits of the current turn
    if (index > this.committed)
      throw new InvariantViolation(`${host.id} stores a snapshot at ${index}, which is not committed`);
    if (snapshot?.index === index) super.compareDigest(host, index, snapshot.digest);
  }

  /** Checks that a reported range is permanently lost, and that the reporting member wrote it as primary. */
  checkLostRange(host: Host, range: LostRange): void {
    this.check(host);
    const epoch = this.#epochs.get(range.epoch);
    const isOver = this.#last.term > range.epoch;
    const isRight = epoch?.primary === host && range.from === (this.#ends.get(range.epoch) ?? NaN) + 1;
    if (!this.#isAsynchronous || !isOver || !isRight || range.to < range.from || range.to > epoch.written)
      throw new InvariantViolation(`${host.id} reports what it has not lost: ${JSON.stringify(range)}`);
    epoch.reports.push(range);
  }

  /**
   * Checks at the end of a run that every loss is in the record, and was reported by its primary if that host is in
   * `members` and kept its disk.
   */
  requireLossesKnown(members: readonly Host[]): void {
    const { ends } = this.#record!;
    for (const [term, { primary, acknowledged, reports }] of this.#epochs) {
      const end = this.#ends.get(term) ?? 0;
      if (term >= this.#last.term || acknowledged <= end) continue;
      this.lost += acknowledged - end;
      const what = `entries ${end + 1} to ${acknowledged} of epoch ${term} were acknowledged and are lost`;
      if (!this.#isAsynchronous) throw new InvariantViolation(what);
      if (ends.length === MAX_ENDS && term < ends[0]!.term) continue;
      if (!ends.some((known) => known.term === term))
        throw new InvariantViolation(`${what}, and the record has no end`);
      if (members.includes(primary) && !this.#hasLostDisk(primary) && !reports.some(({ to }) => to >= acknowledged))
        throw new InvariantViolation(`${what}, and ${primary.id} has not reported it`);
    }
  }
}

function isOnDisk({ disk }: Host, term: number, index: number): boolean {
  if ((disk.checkpoint?.header.index ?? 0) >= index) return true;
  const found = disk.records.findLast((record): record is Entry => isEntry(record) && record.index <= index);
  return found?.index === index && found.term === term;
}
