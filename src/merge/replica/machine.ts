import {
  addDots,
  copyContext,
  decodeContext,
  emptyContext,
  encodeContext,
  mergeContext,
  newestCount,
  type CausalContext,
} from '../../clock/index.js';
import {
  BaseMachine,
  isQuorateError,
  nextRandom,
  type Input,
  type NodeId,
  type RandomState,
} from '../../core/index.js';
import { decodeDelta, encodeDelta } from '../delta-codec.js';
import { common, isEmpty, runsOf, sizeOf, without } from '../events.js';
import { answerComparison, beginComparison, RangeSet } from '../ranges/index.js';
import type { Delta, Entry, MergeStore } from '../store.js';
import type { Past } from '../types/type.js';
import { neededRetirements, RETIREMENTS } from '../retired.js';
import { EarlyDeltas, MAX_EARLY_BYTES } from './early-deltas.js';
import { Forgetting, type ForgettingState } from './forgetting.js';
import type { MergeMessage, MergeStatement, Part, Question } from './messages.js';
import { recordsOf } from './records.js';
import { Removals } from './removals.js';
import { IncomingTransfers, OutgoingTransfers } from './transfers.js';

/** What the local host asks of a {@link MergeMachine}. */
export type MergeCommand =
  /** The program changed values. */
  | { readonly type: 'written' }
  /** Wants to know when all that was changed before is durable. */
  | { readonly type: 'flush' }
  /** Wants to tell reports that are made from now on from earlier ones. */
  | { readonly type: 'question'; readonly number: number }
  /** The other replicas, from now on. */
  | { readonly type: 'peers'; readonly peers: readonly NodeId[] };

/** What a {@link MergeMachine} tells its host. */
export type MergeOutput =
  /** Others changed values. */
  | { readonly type: 'changed' }
  /** Answers `flush`. */
  | { readonly type: 'flushed' }
  /** A peer sent bytes that are none of this protocol. */
  | { readonly type: 'malformed' }
  /** The transfer from a peer was dropped at `maxIncomingBytes`. */
  | { readonly type: 'dropped'; readonly peer: NodeId }
  /** This replica has all that a peer had when it knew of a question; `null` from older programs, which do not say it. */
  | { readonly type: 'reported'; readonly peer: NodeId; readonly answered: number | null }
  /** The others have forgotten what this replica still has: it must begin again without its values. */
  | { readonly type: 'outdated' };

/** What a {@link MergeMachine} knows besides the values. Plain data. */
export interface MergeMachineState extends ForgettingState {
  /** From when on runs of programs may be forgotten. */
  forgetsFrom: number;
  /** How many retirements each peer knew. */
  retirements: Record<NodeId, number>;
  /** The number of the latest question of this replica, and that of each peer. */
  question: number;
  questions: Record<NodeId, Question>;
  timers: { compare: number };
  random: RandomState;
  /** What is asked for, by one peer at a time, and until when an answer is awaited. */
  catchingUp: { readonly from: NodeId; readonly until: number } | null;
  /** The values, encoded, where others ask for the state. A machine that begins with them takes them into its store. */
  values?: Uint8Array;
}

/** Options of a {@link MergeMachine}. */
export interface MergeMachineOptions {
  /** The values. Nothing but the machine and the views of the program changes them. */
  readonly store: MergeStore;
  /** How often it compares itself with another replica, in milliseconds. */
  readonly compareEveryMs: number;
  /** How long the list of members must have been the same before runs of programs are forgotten, in milliseconds. */
  readonly forgetAfterMs: number;
  /** How large a message may be, in bytes. */
  readonly maxMessageBytes: number;
  /** How many bytes of unfinished transfers it keeps, of all peers together. */
  readonly maxIncomingBytes: number;
}

/** Above so many events one side is far behind: it catches up first, and what was removed is looked for afterwards. */
const FAR_BEHIND = 1000;

/**
 * Keeps the values of a replica equal with those of its peers. Each change goes to all of them at once, with the events that it comes after.
 * A replica that lacks some of these, or finds that out when it compares itself with a peer now and then, fetches all that it lacks and
 * merges it in one step. So its values are always just what its events have made of them, and it has the causes of each event: session
 * tokens rely on that.
 *
 * Older programs send changes without their causes, which are merged as they come. What is left over from that is found by comparing the
 * ranges of the entries.
 */
export class MergeMachine extends BaseMachine<MergeMessage, MergeCommand, MergeOutput, Uint8Array, MergeMachineState> {
  readonly #store: MergeStore;
  readonly #options: MergeMachineOptions;
  readonly #ranges = new RangeSet();
  readonly #state: MergeMachineState;
  readonly #forgetting: Forgetting;
  // `state()` leaves out the fields below. A machine that starts without them sends more, or recovers as after lost messages.
  readonly #removals: Removals;
  readonly #early: EarlyDeltas;
  readonly #outgoing: OutgoingTransfers;
  readonly #incoming: IncomingTransfers;
  /** The events that a peer has if it has the last published one of this run, and the number of that. */
  #published: { readonly causes: CausalContext; readonly count: number };
  /** How many retirements were known when what is under way began. */
  #round: number;

  constructor(options: MergeMachineOptions, state: MergeMachineState) {
    super(state);
    this.#options = options;
    this.#state = state;
    this.#store = options.store;
    if (state.values !== undefined) this.#store.merge(decodeDelta(state.values));
    delete state.values;
    this.#forgetting = new Forgetting(this.#store, state);
    this.#removals = new Removals(this.#store);
    this.#early = new EarlyDeltas(this.#store);
    this.#outgoing = new OutgoingTransfers(this.#store, this.#removals, state.run, options.maxMessageBytes);
    this.#incoming = new IncomingTransfers(options.maxIncomingBytes);
    this.#published = { causes: emptyContext(), count: newestCount(this.#store.context, state.run) };
    this.#round = this.#retirements;
  }

  /** A copy of the state, with the values. O(values): for tests and explorers. */
  override state(): MergeMachineState {
    return { ...this.#state, values: encodeDelta(this.#store.deltaOf(this.#store.context)) };
  }

  /** What it knows of earlier runs of programs. */
  get past(): Past {
    return this.#forgetting;
  }

  /** An entry came or went. For the listener of the store. */
  readonly indexed = {
    added: (entry: Entry): void => this.#ranges.set(keyOf(entry), entry.value),
    removed: (entry: Entry): void => {
      this.#ranges.delete(keyOf(entry));
      this.#removals.add(entry.actor, entry.count);
    },
  };

  /** Changes of the program come first: no message may tell of them before they are written. */
  override step(input: Input<MergeMessage, MergeCommand>, now: number): void {
    this.#publish();
    super.step(input, now);
  }

  protected override onCommand(command: MergeCommand, now: number): void {
    const state = this.#state;
    if (command.type === 'written') return;
    if (command.type === 'flush') return this.output({ type: 'flushed' });
    if (command.type === 'question') return void (state.question = command.number);
    const before = state.peers;
    const { members } = this.#forgetting;
    state.peers = command.peers;
    if (this.#forgetting.members !== members) {
      Object.assign(state, { reports: {}, retirements: {}, questions: {}, empty: null });
      state.forgetsFrom = now + this.#options.forgetAfterMs;
      this.#early.clear();
    }
    for (const peer of command.peers) if (!before.includes(peer)) this.#compareWith(peer);
  }

  /** Back after a cut: there may be much to tell. */
  protected override onPeer(id: NodeId, up: boolean): void {
    if (up && this.#state.peers.includes(id)) this.#compareWith(id);
  }

  protected override onWake(now: number): void {
    const state = this.#state;
    const { peers, random, timers } = state;
    const peer = peers[Math.floor(nextRandom(random) * peers.length)];
    if (peer !== undefined) this.#compareWith(peer);
    const { compareEveryMs } = this.#options;
    this.#outgoing.tick(compareEveryMs);
    for (const silent of this.#incoming.tick(compareEveryMs)) this.#fetch(silent);
    this.#fetchForEarly(now);
    timers.compare = now + compareEveryMs;
    if (now >= this.#state.forgetsFrom) this.#forgetting.advance();
    this.#publish();
  }

  protected override onMessage(from: NodeId, message: MergeMessage, now: number): void {
    if (!this.#state.peers.includes(from)) return;
    try {
      if (this.#isCurrent(from, message)) this.#handle(from, message, now);
    } catch (error) {
      if (!isQuorateError(error, 'malformed')) throw error;
      this.outputAtOnce({ type: 'malformed' });
    }
  }

  /** Whether neither side was away while others forgot runs. One that has nothing from others yet joins in. */
  #isCurrent(from: NodeId, message: MergeMessage): boolean {
    const known = this.#retirements;
    const theirs = this.#retirementsOf(from, message) ?? known;
    this.#state.retirements[from] = theirs;
    if (theirs < neededRetirements(known)) {
      if (message.type === 'compare') this.#compareWith(from); // so that it learns of it
      return false;
    }
    return known >= neededRetirements(theirs) || this.#joinIn(from, neededRetirements(theirs));
  }

  /** How many retirements a peer knows. Older programs say it in comparisons only, without knowing. */
  #retirementsOf(from: NodeId, message: MergeMessage): number | undefined {
    if (message.retirements !== undefined) return message.retirements;
    if (message.type === 'compare') return decodeContext(message.context).vector[RETIREMENTS] ?? 0;
    return this.#state.retirements[from];
  }

  /** Begins where the others are, if this replica has nothing from others that they may have forgotten. */
  #joinIn(from: NodeId, retirements: number): boolean {
    const { vector, beyond } = this.#store.context;
    const { run } = this.#state;
    if (Object.keys({ ...vector, ...beyond }).some((actor) => actor !== run && actor !== RETIREMENTS)) {
      this.outputAtOnce({ type: 'outdated' });
      return false;
    }
    this.#store.countRetirements(retirements);
    this.#publish();
    this.#compareWith(from);
    return true;
  }

  #handle(from: NodeId, message: MergeMessage, now: number): void {
    switch (message.type) {
      case 'delta':
        if (message.after !== undefined) return this.#offer(from, decodeContext(message.after), message.delta, now);
        this.#mergeAndRelease([decodeDelta(message.delta)]);
        return this.#catchUp(from, message.rest === null ? emptyContext() : decodeContext(message.rest), now, true);
      case 'compare':
        return this.#compare(from, message, now);
      case 'ranges':
        return this.#compareRanges(from, message.ranges);
      case 'ask':
        return this.#tell(from, decodeContext(message.events));
      case 'fetch': {
        const part = this.#outgoing.partFor(from, decodeContext(message.context), message.next);
        return this.#say(from, { type: 'part', ...part });
      }
      case 'part':
        return this.#takePart(from, message, now);
    }
  }

  /** Tells all peers what the program changed, when that is durable. */
  #publish(): void {
    const delta = this.#store.takeDelta();
    if (delta === null) return;
    this.write(encodeDelta(delta));
    this.#endChange(delta.context);
    const message = this.#deltaMessage(delta.context, this.#takeCauses());
    for (const peer of this.#state.peers) this.#say(peer, message);
  }

  /** What the changes of the program come after: its change before them, and what was merged since. */
  #takeCauses(): CausalContext {
    const { context } = this.#store;
    const { run } = this.#state;
    const before = this.#published;
    const after = without(context, before.causes);
    for (const own of [run, RETIREMENTS]) {
      delete after.vector[own];
      delete after.beyond[own];
    }
    addDots(after, run, 1, before.count);
    const count = newestCount(context, run);
    if (count > before.count) this.#published = { causes: copyContext(context), count };
    return after;
  }

  /** Merges a delta once this replica has the events that it comes after, and sees to it that they come. */
  #offer(from: NodeId, after: CausalContext, bytes: Uint8Array, now: number): void {
    const delta = decodeDelta(bytes);
    if (isEmpty(this.#store.lackingOf(after))) return this.#mergeAndRelease([delta]);
    this.#early.add(from, after, bytes.length <= MAX_EARLY_BYTES ? delta : null);
    this.#fetchForEarly(now);
  }

  /** From one peer at a time, unless that one is silent. */
  #fetchForEarly(now: number): void {
    const state = this.#state;
    if (state.catchingUp !== null && state.catchingUp.until > now) return;
    const from = this.#early.takePeerToAsk();
    if (from === undefined) return;
    if (this.#incoming.isPaused(from)) return this.#fetchForEarly(now);
    state.catchingUp = { from, until: now + this.#options.compareEveryMs };
    this.#fetch(from);
  }

  #fetch(from: NodeId): void {
    const next = this.#incoming.nextOf(from);
    this.#say(from, { type: 'fetch', context: encodeContext(this.#store.context), ...(next && { next }) });
  }

  #takePart(from: NodeId, part: Part, now: number): void {
    const state = this.#state;
    const after = decodeContext(part.after);
    const deltas = this.#incoming.add(from, part);
    if (deltas === null) return;
    const dropped = this.#incoming.dropIfFull();
    if (dropped !== undefined) this.outputAtOnce({ type: 'dropped', peer: dropped });
    if (!part.isLast && dropped !== from) {
      state.catchingUp = { from, until: now + this.#options.compareEveryMs };
      return this.#fetch(from);
    }
    // It may answer an earlier run of this replica, which had more.
    if (part.isLast && isEmpty(this.#store.lackingOf(after))) this.#mergeAndRelease(deltas.map(decodeDelta));
    if (state.catchingUp?.from === from) state.catchingUp = null;
    this.#fetchForEarly(now);
  }

  #mergeAndRelease(deltas: readonly Delta[]): void {
    if (this.#merge(deltas)) this.#early.release((delta) => this.#merge([delta]));
  }

  /** Merges deltas as one change. Returns whether anything was new. */
  #merge(deltas: readonly Delta[]): boolean {
    const events = emptyContext();
    let isChanged = false;
    for (const delta of deltas) {
      const news = this.#store.lackingOf(delta.context);
      if (this.#store.merge(delta)) isChanged = true;
      // These never had an entry here, but may have one elsewhere.
      for (const run of runsOf(this.#store.removedOf(news))) this.#removals.add(...run);
      mergeContext(events, delta.context);
    }
    if (!isChanged) return false;
    for (const record of recordsOf(deltas)) this.write(record);
    this.output({ type: 'changed' });
    this.#endChange(events);
    return true;
  }

  /** When a retirement begins or ends, what is under way is dropped: it might bring back runs that are forgotten. */
  #endChange(events: CausalContext): void {
    this.#removals.end(events);
    if (this.#round === this.#retirements) return;
    this.#round = this.#retirements;
    for (const part of [this.#removals, this.#early, this.#outgoing, this.#incoming]) part.clear();
  }

  /** Says which events this replica has seen, and begins to compare what is left of them. */
  #compareWith(peer: NodeId): void {
    const context = encodeContext(this.#store.context);
    const ranges = beginComparison(this.#ranges, this.#limits);
    const { run, question, questions } = this.#state;
    const answers = questions[peer];
    const asking = { ...(question > 0 && { question }), ...(answers && { answers }) };
    const { members } = this.#forgetting;
    this.#say(peer, { type: 'compare', context, ranges, run, members, fetches: true, ...asking });
  }

  #compare(from: NodeId, message: MergeStatement & { readonly type: 'compare' }, now: number): void {
    const { context, ranges, run, members, fetches, question, answers } = message;
    const theirs = decodeContext(context);
    const lacking = this.#store.lackingOf(theirs);
    if (run !== undefined && members === this.#forgetting.members && isEmpty(lacking)) {
      this.#state.reports[from] = { run, vector: theirs.vector };
      const answered = answers?.[0] === this.#state.run ? answers[1] : 0;
      this.outputAtOnce({ type: 'reported', peer: from, answered: fetches ? answered : null });
    }
    if (run !== undefined && question !== undefined) this.#state.questions[from] = [run, question];
    const news = without(this.#store.context, theirs);
    if (!fetches) this.#catchUp(from, lacking, now, false);
    else if (!isEmpty(lacking)) {
      this.#early.add(from, lacking, null);
      this.#fetchForEarly(now);
    }
    // A peer that fetches is told only that there is something.
    if (!isEmpty(news)) this.#say(from, this.#deltaMessage(fetches ? emptyContext() : news, this.#store.context));
    if (sizeOf(lacking) + sizeOf(news) <= FAR_BEHIND) this.#compareRanges(from, ranges);
  }

  /** Entries that the other one lacks were removed there, or it will get them with the events that it lacks. */
  #compareRanges(from: NodeId, ranges: Uint8Array): void {
    const { keys, reply } = answerComparison(this.#ranges, ranges, this.#limits);
    if (reply !== null) this.#say(from, { type: 'ranges', ranges: reply });
    if (keys.length === 0) return;
    const events = emptyContext();
    for (const key of keys) addDots(events, ...dotOf(key));
    this.#say(from, { type: 'ask', events: encodeContext(events) });
  }

  /** Asks an older program for events that this replica lacks: one peer at a time, unless that one is silent. */
  #catchUp(from: NodeId, events: CausalContext, now: number, isAnswer: boolean): void {
    const state = this.#state;
    const { catchingUp } = state;
    const goesOn = isAnswer && catchingUp?.from === from;
    if (catchingUp !== null && catchingUp.until > now && !goesOn) return;
    const lacking = this.#store.lackingOf(events);
    state.catchingUp = isEmpty(lacking) ? null : { from, until: now + this.#options.compareEveryMs };
    if (state.catchingUp !== null) this.#say(from, { type: 'ask', events: encodeContext(lacking) });
  }

  /** Says what became of events, as far as this replica has seen them. */
  #tell(to: NodeId, events: CausalContext): void {
    const { context } = this.#store;
    if (!isEmpty(common(events, context))) this.#say(to, this.#deltaMessage(events, context));
  }

  /** If not all fits, the message comes after its own events, so that the peer fetches them. */
  #deltaMessage(events: CausalContext, causes: CausalContext): MergeStatement {
    const after = encodeContext(causes);
    const { delta, rest } = this.#store.pieceOf(events, this.#options.maxMessageBytes - after.length);
    if (isEmpty(rest)) return { type: 'delta', delta: encodeDelta(delta), rest: null, after };
    const all = encodeContext(this.#store.context);
    return { type: 'delta', delta: encodeDelta(delta), rest: encodeContext(rest), after: all };
  }

  #say(to: NodeId, statement: MergeStatement): void {
    this.send(to, { ...statement, retirements: this.#retirements });
  }

  get #retirements(): number {
    return this.#store.context.vector[RETIREMENTS] ?? 0;
  }

  get #limits(): { readonly maxBytes: number } {
    return { maxBytes: this.#options.maxMessageBytes };
  }
}

const COUNT_LENGTH = 11;

/** Sorts by actor, then by number. */
function keyOf({ actor, count }: Entry): string {
  return actor + count.toString(36).padStart(COUNT_LENGTH, '0');
}

function dotOf(key: string): [NodeId, number] {
  return [key.slice(0, -COUNT_LENGTH), parseInt(key.slice(-COUNT_LENGTH), 36)];
}

/** The state of a machine that knows nobody yet. */
export function initialMergeState(run: NodeId, random: RandomState): MergeMachineState {
  return {
    run,
    peers: [],
    timers: { compare: -Infinity },
    random,
    catchingUp: null,
    reports: {},
    retirements: {},
    question: 0,
    questions: {},
    empty: null,
    forgetsFrom: 0,
  };
}
