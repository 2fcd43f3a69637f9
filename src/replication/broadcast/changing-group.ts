import { mergeVectors, type VersionVector } from '../../base/clock/vector.js';
import { evictOldest } from '../../base/collections/evict.js';
import type { Input } from '../../base/core/machine.js';
import type { NodeId } from '../../base/core/node-id.js';
import { CausalBroadcastMachine, GIVE_UP_AFTER_MS, type BroadcastOptions } from './machine.js';
import type { BroadcastMessage } from './messages.js';
import type { BroadcastCommand, BroadcastState } from './state.js';

/** The maximum number of unlisted peers. */
const MAX_UNLISTED = 100;

/** `exchange` sends this member's version vector to all peers, and asks for theirs. */
export type GroupCommand = BroadcastCommand | { readonly type: 'exchange' };

/**
 * Causal broadcast among members whose lists differ, as they do during a deploy. An unlisted process counts as a peer
 * while its values are in transit: either it is a former member, or a peer has received its values.
 */
export class ChangingGroupMachine extends CausalBroadcastMachine {
  /** How many `send` commands have run. */
  sentCount = 0;
  readonly #giveUpAfterMs: number;
  readonly #onStep: () => void;
  #listed: readonly NodeId[] = [];
  /** When each unlisted peer last had a value in transit. */
  readonly #unlisted = new Map<NodeId, number>();
  /** Processes whose values were ignored, because no peer had named them yet. */
  readonly #ignored = new Set<NodeId>();
  /** The `first` of each unanswered handshake. Its sender may be gone by the time that a peer names it. */
  readonly #offers = new Map<NodeId, number>();
  /** The values that peers had when they first met this starting member. They keep only later values for it. */
  #startCut: VersionVector = {};
  #firstContactAt: number | undefined;

  constructor(options: BroadcastOptions, state: BroadcastState, onStep: () => void) {
    super(options, state);
    this.#giveUpAfterMs = options.giveUpAfterMs ?? GIVE_UP_AFTER_MS;
    this.#onStep = onStep;
  }

  /** For each peer that should get this member's last value, whether it has confirmed that value. */
  get confirmations(): boolean[] {
    const { id, peers, seen } = this.state();
    const receivers = Object.values(peers).filter(({ first }) => first <= seen[id]!);
    return receivers.map(({ known }) => (known[id] ?? 0) >= seen[id]!);
  }

  override step(input: Input<BroadcastMessage, GroupCommand>, now: number): void {
    for (const [id, activeAt] of this.#unlisted) {
      // A missing handshake and then a missing value can each take `giveUpAfterMs`.
      if (now - activeAt <= 2 * this.#giveUpAfterMs) continue;
      this.#unlisted.delete(id);
      this.#applyMembers(now);
    }
    super.step(input as Input<BroadcastMessage, BroadcastCommand>, now);
    this.#onStep();
  }

  protected override onCommand(command: GroupCommand, now: number): void {
    if (command.type === 'send') {
      this.sentCount++;
      return super.onCommand(command, now);
    }
    if (command.type === 'exchange') {
      for (const id in this.state().peers) this.#reportSeen(id, true);
      return;
    }
    // A removed member may be closing, and its later requests for a confirmation are ignored.
    for (const id of this.#listed) if (!command.members.includes(id)) this.#reportSeen(id, false);
    for (const id of this.#listed) if (this.#hasValuesInTransit(id)) this.#unlisted.set(id, now);
    this.#listed = command.members;
    for (const id of this.#listed) this.#unlisted.delete(id);
    this.#applyMembers(now);
  }

  protected override onMessage(from: NodeId, message: BroadcastMessage, now: number): void {
    const { peers, seen } = this.state();
    const hasNewValues = lastSentBy(from, message) > (seen[from] ?? 0);
    if (hasNewValues && (from in seen || from in this.#startCut)) this.#admit(from, now);
    const peer = peers[from];
    if (peer === undefined) {
      if (hasNewValues) evictOldest(this.#ignored.add(from), MAX_UNLISTED);
      if (message.type === 'seen' && message.knows === null)
        evictOldest(this.#offers.set(from, message.first), MAX_UNLISTED);
      return;
    }
    const isStarting = now - (this.#firstContactAt ??= now) < this.#giveUpAfterMs;
    if (isStarting && peer.run === null && message.type !== 'missing')
      this.#startCut = mergeVectors(this.#startCut, message.type === 'seen' ? message.seen : message.after);
    if (message.type === 'value') this.#admitSenders(message.after, now);
    if (message.type === 'seen') this.#admitOffers(message.seen, now);
    super.onMessage(from, message, now);
  }

  #reportSeen(to: NodeId, asks: boolean): void {
    const { peers, run, seen } = this.state();
    const { run: knows, first } = peers[to]!;
    this.send(to, { type: 'seen', seen: { ...seen }, run, knows, first, asks });
  }

  #hasValuesInTransit(id: NodeId): boolean {
    const { peers, seen, kept, early } = this.state();
    if (id in kept || id in early) return true;
    const causes = Object.values(early).flatMap((values) => values.map(({ after }) => after));
    const reports = Object.values(peers).map(({ known }) => known);
    return [...causes, ...reports].some((vector) => (vector[id] ?? 0) > (seen[id] ?? Infinity));
  }

  /** Admits the unknown processes whose values for this member a peer has accepted. */
  #admitOffers(reported: VersionVector, now: number): void {
    for (const [id, first] of this.#offers) {
      if ((this.state().seen[id] ?? -1) >= first - 1) this.#offers.delete(id);
      else if ((reported[id] ?? 0) >= first) this.#admitSenders({ [id]: reported[id]! }, now);
    }
  }

  #admitSenders(after: VersionVector, now: number): void {
    const { peers, seen } = this.state();
    for (const sender in after) {
      const atStart = this.#startCut[sender];
      // A silent sender that is older than this member may be gone, so its handshake is not awaited.
      if (atStart !== undefined && !(sender in peers) && !this.#ignored.has(sender)) seen[sender] ??= atStart;
      const isAdmitted = after[sender]! > (seen[sender] ?? 0) && this.#admit(sender, now);
      if (isAdmitted) this.#startDelivery(sender, after[sender]!, now);
    }
  }

  /** Sets where the values of an admitted process start, since it may be gone and never repeat its handshake. */
  #startDelivery(sender: NodeId, reported: number, now: number): void {
    const { peers, seen } = this.state();
    const [first, last] = [this.#offers.get(sender), seen[sender]];
    if (last === undefined) {
      if (first !== undefined) seen[sender] = Math.min(first - 1, reported);
      peers[sender]!.start = { after: seen[sender] ?? reported, since: now };
    } else if (first !== undefined && last < first - 1 && first - 1 <= reported) {
      seen[sender] = first - 1;
      this.output({ type: 'resumed', sender });
    }
  }

  /** Makes an unlisted process a peer, or extends its time as a peer. Returns whether it is new. */
  #admit(id: NodeId, now: number): boolean {
    const state = this.state();
    const isNew = id !== state.id && state.peers[id] === undefined && this.#unlisted.size < MAX_UNLISTED;
    if (isNew || this.#unlisted.has(id)) this.#unlisted.set(id, now);
    if (isNew) this.#applyMembers(now);
    return isNew;
  }

  readonly #applyMembers = (now: number): void => {
    super.onCommand({ type: 'members', members: [...this.#listed, ...this.#unlisted.keys()] }, now);
  };
}

/** The number of a value that `from` has sent to this member, according to its message; 0 if there is none. */
function lastSentBy(from: NodeId, message: BroadcastMessage): number {
  if (message.type === 'missing') return 0;
  if (message.type === 'value') return message.sender === from ? message.number : 0;
  const last = message.seen[from] ?? 0;
  return last >= message.first ? last : 0;
}
