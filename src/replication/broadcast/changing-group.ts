/**
 * Extends causal broadcast (`machine.ts`) to groups whose members disagree about the member list, as during a deploy.
 *
 * `seen` is a member's version vector: the last sequence number delivered from each sender. A value's `after` lists its
 * causal dependencies, and a `run` is a member's incarnation number. The first `seen` message between two members is
 * their handshake, and its `first` is the sequence number at which the receiver should start.
 */
import { mergeVectors, type VersionVector } from '../../clock/vector.ts';
import { evictOldest } from '../../core/collections/evict.ts';
import type { Input } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import { CausalBroadcastMachine, DEFAULT_MAX_BUFFERED, GIVE_UP_AFTER_MS, type BroadcastOptions } from './machine.ts';
import type { BroadcastMessage } from './messages.ts';
import { SendWindow } from './send-window.ts';
import type { BroadcastCommand, BroadcastState } from './state.ts';

/** The maximum number of processes outside the member list that are tracked at once. */
const MAX_UNLISTED = 100;

const CONFIRMATIONS_PER_WINDOW = 8;

/** `exchange` sends this member's version vector to all peers, and asks for theirs. */
export type GroupCommand = BroadcastCommand | { readonly type: 'exchange' };

/**
 * A causal broadcast machine that temporarily admits "unlisted" processes, which are not in its member list, as peers.
 * It does so while their values are still being delivered. That applies to a removed member, and to a process whose
 * values another peer has already accepted.
 */
export class ChangingGroupMachine extends CausalBroadcastMachine {
  /** How many `send` commands have run. */
  sentCount = 0;
  readonly window: SendWindow;
  /** After how many values the peers are asked to confirm, so that the window reopens without waiting for a timer. */
  readonly #confirmEvery: number;
  readonly #giveUpAfterMs: number;
  readonly #onStep: () => void;
  #listedMembers: readonly NodeId[] = [];
  /** When each unlisted peer last had a value in transit. */
  readonly #unlistedLastSeenAt = new Map<NodeId, number>();
  /** Unlisted processes whose values were dropped, because they had not yet appeared in any peer's version vector. */
  readonly #ignoredSenders = new Set<NodeId>();
  /**
   * The starting sequence number from the handshake of each unlisted process. It is saved because the process may have
   * exited by the time it is admitted, and then cannot repeat its handshake.
   */
  readonly #savedHandshakes = new Map<NodeId, number>();
  /**
   * The merged version vectors from each peer's first message after this member started. Peers retain only later values
   * for this member.
   */
  #vectorAtStart: VersionVector = {};
  #firstContactAt: number | undefined;

  constructor(options: BroadcastOptions, state: BroadcastState, onStep: () => void) {
    super(options, state);
    this.#giveUpAfterMs = options.giveUpAfterMs ?? GIVE_UP_AFTER_MS;
    this.window = new SendWindow(options.maxKept ?? DEFAULT_MAX_BUFFERED, this.#giveUpAfterMs);
    this.#confirmEvery = Math.ceil(this.window.room / CONFIRMATIONS_PER_WINDOW);
    this.#onStep = onStep;
  }

  /** For each peer that should get this member's value with this sequence number, whether it has confirmed that value. */
  confirmationsOf(sequence: number): boolean[] {
    const { id, peers } = this.state();
    const receivers = Object.values(peers).filter(({ first }) => first <= sequence);
    return receivers.map(({ known }) => (known[id] ?? 0) >= sequence);
  }

  override step(input: Input<BroadcastMessage, GroupCommand>, now: number): void {
    for (const [id, activeAt] of this.#unlistedLastSeenAt) {
      // Expire an idle unlisted peer only after two timeouts, because waiting for its handshake and then for a missing
      // value can each take `giveUpAfterMs`.
      if (now - activeAt <= 2 * this.#giveUpAfterMs) continue;
      this.#unlistedLastSeenAt.delete(id);
      this.#applyMembers(now);
    }
    super.step(input as Input<BroadcastMessage, BroadcastCommand>, now);
    this.window.update(this.state(), now);
    this.#onStep();
  }

  protected override onCommand(command: GroupCommand, now: number): void {
    if (command.type === 'send') {
      super.onCommand(command, now);
      if (++this.sentCount % this.#confirmEvery === 0) this.#exchange();
      return;
    }
    if (command.type === 'exchange') return this.#exchange();
    // Acknowledge a removed member's values now. It may need that to close, and its later requests will be ignored.
    for (const id of this.#listedMembers) if (!command.members.includes(id)) this.#reportSeen(id, false);
    for (const id of this.#listedMembers) if (this.#hasValuesInTransit(id)) this.#unlistedLastSeenAt.set(id, now);
    this.#listedMembers = command.members;
    for (const id of this.#listedMembers) this.#unlistedLastSeenAt.delete(id);
    this.#applyMembers(now);
  }

  protected override onMessage(from: NodeId, message: BroadcastMessage, now: number): void {
    const { peers, seen } = this.state();
    const hasNewValues = lastSentBy(from, message) > (seen[from] ?? 0);
    if (hasNewValues && (from in seen || from in this.#vectorAtStart)) this.#admit(from, now);
    const peer = peers[from];
    if (peer === undefined) {
      if (hasNewValues) evictOldest(this.#ignoredSenders.add(from), MAX_UNLISTED);
      if (message.type === 'seen' && message.knows === null)
        evictOldest(this.#savedHandshakes.set(from, message.first), MAX_UNLISTED);
      return;
    }
    if (message.type === 'seen') this.window.recordReport(from, message);
    const isStarting = now - (this.#firstContactAt ??= now) < this.#giveUpAfterMs;
    if (isStarting && peer.run === null && message.type !== 'missing')
      this.#vectorAtStart = mergeVectors(this.#vectorAtStart, message.type === 'seen' ? message.seen : message.after);
    if (message.type === 'value') this.#admitSenders(message.after, now);
    if (message.type === 'seen') this.#admitFromHandshakes(message.seen, now);
    super.onMessage(from, message, now);
  }

  #exchange(): void {
    for (const id in this.state().peers) this.#reportSeen(id, true);
  }

  #reportSeen(to: NodeId, asks: boolean): void {
    const { peers, run, seen } = this.state();
    const { run: knows, first } = peers[to]!;
    this.send(to, {
      type: 'seen',
      seen: { ...seen },
      run,
      knows,
      first,
      asks,
      ...(this.window.isClosing && { closing: true }),
    });
  }

  #hasValuesInTransit(id: NodeId): boolean {
    const { peers, seen, kept, early } = this.state();
    if (id in kept || id in early) return true;
    const causes = Object.values(early).flatMap((values) => values.map(({ after }) => after));
    const reports = Object.values(peers).map(({ known }) => known);
    return [...causes, ...reports].some((vector) => (vector[id] ?? 0) > (seen[id] ?? Infinity));
  }

  /**
   * Admits each process with a saved handshake, once a peer's version vector (`reported`) includes a value that the
   * process meant for this member too.
   */
  #admitFromHandshakes(reported: VersionVector, now: number): void {
    for (const [id, first] of this.#savedHandshakes) {
      if ((this.state().seen[id] ?? -1) >= first - 1) this.#savedHandshakes.delete(id);
      else if ((reported[id] ?? 0) >= first) this.#admitSenders({ [id]: reported[id]! }, now);
    }
  }

  /** Admits the unlisted senders of the values in `after` that this member has not delivered yet. */
  #admitSenders(after: VersionVector, now: number): void {
    const { peers, seen } = this.state();
    for (const sender in after) {
      const atStart = this.#vectorAtStart[sender];
      // This sender predates this member and has sent it no values, so it may have exited. Do not wait for its
      // handshake; start from its position in `#vectorAtStart`.
      if (atStart !== undefined && !(sender in peers) && !this.#ignoredSenders.has(sender)) seen[sender] ??= atStart;
      const isAdmitted = after[sender]! > (seen[sender] ?? 0) && this.#admit(sender, now);
      if (isAdmitted) this.#startDelivery(sender, after[sender]!, now);
    }
  }

  /**
   * Chooses the sequence number at which delivery starts for a newly admitted sender. It uses the saved handshake or a
   * peer's report, because the sender may have exited and never send another handshake.
   */
  #startDelivery(sender: NodeId, reported: number, now: number): void {
    const { peers, seen } = this.state();
    const [first, last] = [this.#savedHandshakes.get(sender), seen[sender]];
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
    const isNew = id !== state.id && state.peers[id] === undefined && this.#unlistedLastSeenAt.size < MAX_UNLISTED;
    if (isNew || this.#unlistedLastSeenAt.has(id)) this.#unlistedLastSeenAt.set(id, now);
    if (isNew) this.#applyMembers(now);
    return isNew;
  }

  readonly #applyMembers = (now: number): void => {
    super.onCommand({ type: 'members', members: [...this.#listedMembers, ...this.#unlistedLastSeenAt.keys()] }, now);
  };
}

/** The latest sequence number that `from` has sent to this member, as far as this message shows; 0 if it shows none. */
function lastSentBy(from: NodeId, message: BroadcastMessage): number {
  if (message.type === 'missing') return 0;
  if (message.type === 'value') return message.sender === from ? message.number : 0;
  const last = message.seen[from] ?? 0;
  return last >= message.first ? last : 0;
}
