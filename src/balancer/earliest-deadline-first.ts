import type { Lease, NodesLike, PickView } from './balancer.ts';
import { pickByCredit } from './candidates.ts';
import { drawRandom } from './checks.ts';
import { UncountedMembers, type UncountedMember } from './members.ts';

/** Options of {@link EarliestDeadlineFirst}. */
export interface EarliestDeadlineFirstOptions {
  /**
   * Picks a random start in the sequence; must return a number in [0, 1). Set it when many clients make few requests
   * each. Otherwise they all start with the heaviest server.
   *
   * @defaultValue none: starts at the beginning
   */
  readonly random?: () => number;
}

/**
 * The step of a server of weight 1. A step is the virtual time between two picks of a server. This number is divisible
 * by 1 to 22, so small weights give exact steps.
 */
const UNIT_STEP = 232_792_560;
/**
 * Virtual time is rebased to 0 after this many picks of the heaviest server, so that deadlines do not lose
 * floating-point precision.
 */
const RESET_AFTER_STEPS = 65_536;

/**
 * Weighted round robin, as in Envoy and gRPC: each pick takes the server with the earliest deadline, and then moves
 * that deadline 1 / weight later, in virtual time. Weights 5/1/1 give `aaaabca`; equal weights take turns.
 *
 * It suits any weights, many servers, and frequent weight changes. Shares follow the weights even while servers are
 * idle. It ignores load; to consider load, use `PowerOfTwoChoices` or `LeastConnections`.
 *
 * O(log servers); O(servers) for the first pick after a change. A new server's first deadline is 1 / weight from now. A
 * new weight applies at once. Each server's share of requests is exact for whole weights up to 22. For other weights
 * within a factor of 512 of each other, the error is at most one part in 500 million.
 */
export class EarliestDeadlineFirst extends UncountedMembers {
  readonly #startFraction: number;
  #nodes: readonly UncountedMember[] = [];
  #steps = new Float64Array(0);
  #deadlines = new Float64Array(0);
  /** The sequence number of each server's last pick, or of its addition. It breaks ties between equal deadlines. */
  #lastPickSeqs = new Float64Array(0);
  /**
   * A tournament tree: slot i holds the winner of slots 2i and 2i + 1. The leaves, in the second half, hold the nodes.
   */
  #winners = new Int32Array(0);
  /** The virtual time: the deadline of the last pick. */
  #now = 0;
  /** The virtual time at which deadlines are rebased to 0. It is 0 until the schedule is first built. */
  #resetAt = 0;
  #nextSeq = 0;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: EarliestDeadlineFirstOptions = {}) {
    super();
    const { random = () => 0 } = options;
    this.#startFraction = drawRandom(random);
    this.addAll(nodes);
  }

  /** {@inheritDoc Balancer.pick} */
  pick(context: unknown, view?: PickView): Lease;
  /** Chooses a server for a request. @throws NoNodeError when all servers are down or have weight 0 */
  pick(): Lease;
  pick(_context?: unknown, view?: PickView): Lease {
    const active = this.active();
    // Bypass the schedule if the request has restrictions (`view`), or the scheduled server is unavailable.
    const scheduled = view === undefined ? active[this.#advance()] : undefined;
    return (scheduled?.reasons === 0 ? scheduled : pickByCredit(this.candidates(active, view))).lease();
  }

  /** Returns the index of the server with the earliest deadline, and moves its deadline one step later. */
  #advance(): number {
    const node = this.#winners[1]!;
    const deadlines = this.#deadlines;
    this.#now = deadlines[node]!;
    if (this.#now >= this.#resetAt) {
      for (let i = 0; i < deadlines.length; i++) deadlines[i]! -= this.#now;
      this.#now = 0;
    }
    deadlines[node] = this.#now + this.#steps[node]!;
    this.#lastPickSeqs[node] = this.#nextSeq++;
    for (let slot = (node + deadlines.length) >> 1; slot > 0; slot >>= 1) this.#playMatch(slot);
    return node;
  }

  /**
   * Sets a slot of the tournament tree to whichever of its two children has the earlier deadline. The choice is
   * branchless, since a branch would often be mispredicted.
   */
  #playMatch(slot: number): void {
    const winners = this.#winners;
    const a = winners[2 * slot]!;
    const b = winners[2 * slot + 1]!;
    const difference = this.#deadlines[b]! - this.#deadlines[a]! || this.#lastPickSeqs[b]! - this.#lastPickSeqs[a]!;
    const mask = -Number(difference < 0);
    winners[slot] = a ^ ((a ^ b) & mask);
  }

  /**
   * Rebuilds the schedule after servers or weights have changed. Each existing server keeps its progress towards its
   * next pick.
   *
   * @internal
   */
  protected override changed(active: readonly UncountedMember[]): void {
    const count = active.length;
    const oldIndexes = new Map(this.#nodes.map((member, i) => [member, i]));
    const [deadlines, oldSeqs, oldSteps, now] = [this.#deadlines, this.#lastPickSeqs, this.#steps, this.#now];
    const steps = new Float64Array(active.map(({ weight }) => stepOf(weight)));
    this.#steps = steps;
    this.#deadlines = steps.map((step, i) => {
      const index = oldIndexes.get(active[i]!);
      if (index === undefined) return now + step;
      const deadline = deadlines[index]!;
      return step === oldSteps[index] ? deadline : now + partialStep(step, (deadline - now) / oldSteps[index]!);
    });
    this.#lastPickSeqs = steps.map((_, i) => oldSeqs[oldIndexes.get(active[i]!)!] ?? this.#nextSeq++);
    this.#winners = new Int32Array(2 * count).map((_, index) => index - count);
    this.#nodes = active;
    const picks =
      this.#resetAt === 0 ? this.#fastForward(Math.floor(this.#startFraction * RESET_AFTER_STEPS * count)) : 0;
    this.#resetAt = RESET_AFTER_STEPS * steps.reduce((a, b) => Math.min(a, b));
    for (let index = count; --index > 0;) this.#playMatch(index);
    for (let i = 0; i < picks; i++) this.#advance();
  }

  /**
   * Skips ahead in the schedule, for a random start. It computes the deadlines after almost `picks` picks directly, and
   * returns how many picks the caller must still make one by one.
   */
  #fastForward(picks: number): number {
    const steps = this.#steps;
    // The virtual time after that many picks, reduced slightly so that rounding never gives a server an extra pick.
    const now = ((1 - 1e-9) * picks) / steps.reduce((sum, step) => sum + 1 / step, 0);
    const lastPickTimes = steps.map((step) => Math.floor(now / step) * step);
    this.#deadlines = lastPickTimes.map((lastPickAt, i) => lastPickAt + steps[i]!);
    for (const i of [...lastPickTimes.keys()].sort((a, b) => lastPickTimes[a]! - lastPickTimes[b]!))
      this.#lastPickSeqs[i] = this.#nextSeq++;
    return lastPickTimes.reduce((remaining, lastPickAt, i) => remaining - lastPickAt / steps[i]!, picks);
  }
}

/**
 * Returns `share * step`, rounded to the same precision as whole steps so that sums stay exact. Adding and then
 * subtracting a much larger number drops the low bits.
 */
function partialStep(step: number, share: number): number {
  const roundingOffset = step * 2 ** 25;
  return share * step + roundingOffset - roundingOffset;
}

/** The time between two picks of a server, rounded to 28 bits (Veltkamp's split). It is finite for tiny weights too. */
function stepOf(weight: number): number {
  const exactStep = UNIT_STEP / Math.max(weight, 1e-290);
  const split = exactStep * (2 ** 25 + 1);
  return split - (split - exactStep);
}
