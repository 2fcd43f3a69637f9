import {
  checkClock,
  checkList,
  checkNumber,
  checkOptions,
  checkSignal,
  InvalidOptionError,
  isQuorateError,
} from '../core/index.js';
import { holdProcess, onAbort, onDeadline, TimeoutError, type Cancel, type Clock, type NodeId } from '../core/index.js';
import type { Gathered, GatherOptions, MemberRequest } from './gather.js';
import { QuorumNotReachedError } from './not-reached.js';
import { hasReached } from './reached.js';
import { checkSystem, type QuorumSystem } from './system.js';

/** How long to wait unless the caller says otherwise, in milliseconds. */
export const DEFAULT_TIMEOUT_MS = 5000;

// What is known of a member, such that what a quorum has reached says how it stands: won at YES, possible with those who
// were asked at PENDING, only with others at NOT_ASKED, and not at all when it has not even reached that.
const YES = 1;
const PENDING = 0;
const NOT_ASKED = -1;
const NOT_YES = -2;

/** Runs `gather`, and tells the caller by `resolve` and `reject`; see there for what it throws. */
export function startGathering<Answer>(
  request: MemberRequest<Answer>,
  system: QuorumSystem,
  options: GatherOptions<Answer>,
  resolve: (gathered: Gathered<Answer>) => void,
  reject: (reason: unknown) => void,
): void {
  const { members } = checkSystem('system', system);
  const { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = checkOptions('options', options);
  const clock = checkClock(options.clock);
  const first = check(options, timeoutMs, members);
  const [yes, no, unknown] = [new Map<NodeId, Answer>(), new Map<NodeId, unknown>(), new Map<NodeId, unknown>()];
  const pending = new Set<NodeId>();
  const states = members.map(() => NOT_ASKED);
  const [stopping, releaseProcess] = [new AbortController(), holdProcess(clock)];
  let decided = false;
  let settle: (gathered: Gathered<Answer>) => void;
  const settled = new Promise<Gathered<Answer>>((resolve) => (settle = resolve));
  const gathered = (): Gathered<Answer> => {
    return { yes: new Map(yes), no: new Map(no), unknown: new Map(unknown), pending: [...pending], settled };
  };
  const notReached = (cause?: unknown): unknown => new QuorumNotReachedError(system, gathered(), cause);

  // Asks a member if it may. Says whether to ask others later; nothing is answered before it returned.
  const ask = (place: number): boolean => {
    const member = members[place]!;
    if (decided || states[place] !== NOT_ASKED) return false;
    states[place] = mayBeAsked(options, member, giveUp) ? PENDING : NOT_YES;
    if (states[place] !== PENDING) return false;
    pending.add(member);
    const take = (result: Map<NodeId, unknown>, answer: unknown): void => {
      if (!pending.delete(member)) return; // too late
      result.set(member, answer);
      states[place] = result === yes ? YES : NOT_YES;
      advance();
    };
    new Promise<Answer>((answer) => answer(request(member, stopping.signal)))
      .then((answer) => take(options.accepts?.(answer, member) === false ? no : yes, answer))
      .catch((error: unknown) => take(isQuorateError(error) && error.outcome === 'failed' ? no : unknown, error));
    return !decided;
  };
  const advance = (): void => {
    const canReach = (state: number): boolean => hasReached(system, states, state);
    while (!decided && !canReach(PENDING) && canReach(NOT_ASKED)) needed(system, states).forEach(ask);
    if (!decided && (canReach(YES) || !canReach(PENDING))) {
      decided = true;
      if (canReach(YES)) resolve(gathered());
      else reject(notReached());
      if (options.stopRest) stopping.abort();
    }
    if (decided) releaseProcess();
    if (pending.size > 0) return;
    cancelTimers();
    unwatch?.();
    settle(gathered());
  };
  const giveUp = (reason: unknown, toError = (): unknown => reason): void => {
    decided = true;
    for (const member of pending) unknown.set(member, reason);
    pending.clear();
    advance();
    reject(toError());
    stopping.abort(reason);
  };
  const timeOut = (error: TimeoutError): void => giveUp(error, () => notReached(error));
  const cancelTimers = arm(clock, options, timeoutMs, timeOut, () => states.some((_, place) => ask(place)));
  const unwatch = signal && onAbort(signal, () => giveUp(signal.reason));
  first.forEach(ask);
  advance();
}

/** What `mayAsk` says. Hands on what it throws, which nobody would catch in the callback of a timer. */
function mayBeAsked({ mayAsk }: GatherOptions<never>, member: NodeId, onError: (error: unknown) => void): boolean {
  try {
    return mayAsk?.(member) !== false;
  } catch (error) {
    onError(error);
    return false;
  }
}

/** Whom to ask at once, as places. Throws what is wrong with the options. */
function check(
  { hedgeAfterMs = 1, first, signal }: GatherOptions<never>,
  timeoutMs: number,
  members: readonly NodeId[],
): readonly number[] {
  const range = { min: 1, max: 0x7fff_ffff, integer: false }; // what clocks can wait
  checkNumber('timeoutMs', timeoutMs, range);
  checkNumber('hedgeAfterMs', hedgeAfterMs, range);
  const positions = new Map(members.map((member, place) => [member, place]));
  const places = checkList('first', first ?? members, 'members').map((member) => positions.get(member) ?? -1);
  if (places.includes(-1)) throw new InvalidOptionError('first', first!.join(), 'members of the system');
  checkSignal(signal);
  return places;
}

/** Calls `timeOut` once, and `hedge` again and again while it says `true`. */
function arm(
  clock: Clock,
  { hedgeAfterMs }: GatherOptions<never>,
  timeoutMs: number,
  timeOut: (error: TimeoutError) => void,
  hedge: () => boolean,
): Cancel {
  const cancelTimeout = onDeadline(clock, timeoutMs, () => timeOut(new TimeoutError('a quorum', timeoutMs)));
  let cancelHedge: Cancel | undefined;
  const again = (): void => {
    if (hedgeAfterMs !== undefined) cancelHedge = onDeadline(clock, hedgeAfterMs, () => hedge() && again());
  };
  again();
  return () => {
    cancelTimeout();
    cancelHedge?.();
  };
}

/**
 * Those who must be asked for a quorum to be possible: the first who suffice, without whoever can be left out. Tries to
 * leave out many at a time, so that finding one who is needed takes O(log members) looks at the system.
 */
function needed(system: QuorumSystem, states: readonly number[]): number[] {
  const asked = states.slice();
  const open = [...states.keys()].filter((place) => states[place] === NOT_ASKED);
  const leaveOut = (from: number, to: number): void => {
    for (let i = from; i < to; i++) asked[open[i]!] = NOT_YES;
    if (from === to || hasReached(system, asked, NOT_ASKED)) return;
    for (let i = from; i < to; i++) asked[open[i]!] = NOT_ASKED;
    if (to - from === 1) return;
    const middle = (from + to) >> 1;
    leaveOut(middle, to);
    leaveOut(from, middle);
  };
  leaveOut(0, open.length);
  return open.filter((place) => asked[place] === NOT_ASKED);
}
