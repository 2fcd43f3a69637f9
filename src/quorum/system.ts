import { InvalidOptionError } from '../core/errors.ts';
import { checkNodeId, type NodeId } from '../core/node-id.ts';
import { checkNumber } from '../core/options.ts';

/** A part of a {@link QuorumSystem}: a member, or another system. */
export type Part = NodeId | QuorumSystem;

/**
 * Defines which sets of members are quorums. A system has weighted parts and a threshold. A set is a quorum if the
 * weights of the parts that it satisfies reach the threshold. A set satisfies a member by containing it, and a nested
 * system by containing one of its quorums. Plain data, made by `majority`, `choose`, `and` and others.
 *
 * A system can have up to 1,024 parts (`MAX_QUORUM_PARTS`), and `formatSystem` prints it. The quorums of `dual(system)`
 * are the sets that overlap every quorum of `system`. If you need only the size of a quorum, use `majoritySize` or
 * `fastPaxosSizes`.
 */
export interface QuorumSystem {
  /** All members, each once. */
  readonly members: readonly NodeId[];
  /**
   * The minimum total weight of the satisfied parts. It is 0 for a system without parts, in which every set is a
   * quorum.
   */
  readonly threshold: number;
  readonly parts: readonly Part[];
  /** The weight of each part. */
  readonly weights: readonly number[];
  /**
   * The compiled form that {@link reached} evaluates, with systems in postfix order. Each system begins with its
   * threshold, number of parts, number of nested systems, and number of weights (0 if all are 1). Then comes each
   * part's position in `members`, nested systems first (their positions are unused), and then the weights.
   */
  readonly program: readonly number[];
  /** Marks `and()` without parts, which needs no member by design, unlike a majority of an empty list. @internal */
  readonly isVacuous?: true;
}

/** The maximum number of parts in a system, including nested parts. Evaluation uses a buffer of this size. */
export const MAX_QUORUM_PARTS = 1024;

/**
 * Creates and compiles a system. `threshold` must not exceed the total weight of the parts.
 *
 * @internal
 * @throws InvalidOptionError
 */
export function makeSystem(
  threshold: number,
  parts: readonly Part[],
  weights: readonly number[] = parts.map(() => 1),
): QuorumSystem {
  const positions = new Map<NodeId, number>();
  const program: number[] = [];
  checkCount(compile({ threshold, parts, weights }, positions, program));
  return { members: [...positions.keys()], threshold, parts: [...parts], weights, program };
}

function checkCount(parts: number): number {
  if (parts <= MAX_QUORUM_PARTS) return parts;
  throw new InvalidOptionError('parts', parts, `at most ${MAX_QUORUM_PARTS}`);
}

/** Appends a system to the program, and its new members to `positions`. Returns its number of parts. */
function compile(
  { threshold, parts, weights }: Pick<QuorumSystem, 'threshold' | 'parts' | 'weights'>,
  positions: Map<NodeId, number>,
  program: number[],
): number {
  const nestedWeights: number[] = [];
  const memberWeights: number[] = [];
  const memberIndexes: number[] = [];
  let count = checkCount(parts.length); // check first: spreading a huge list below would overflow the stack
  parts.forEach((part, i) => {
    if (isSystem(part)) {
      count += compile(part, positions, program);
      nestedWeights.push(weights[i]!);
    } else {
      if (!positions.has(checkNodeId('member', part))) positions.set(part, positions.size);
      memberWeights.push(weights[i]!);
      memberIndexes.push(positions.get(part)!);
    }
  });
  const allWeights = weights.some((weight) => weight !== 1) ? [...nestedWeights, ...memberWeights] : [];
  program.push(
    threshold,
    parts.length,
    nestedWeights.length,
    allWeights.length,
    ...nestedWeights,
    ...memberIndexes,
    ...allWeights,
  );
  return count;
}

/** Whether a part is a nested system rather than a member. */
export function isSystem(part: unknown): part is QuorumSystem {
  return typeof part === 'object' && part !== null && 'program' in part;
}

/**
 * Creates a system in which a quorum must satisfy at least `threshold` of the parts (members or nested systems).
 *
 * @throws InvalidOptionError when the threshold is below 1 or above the number of parts
 */
export function choose(threshold: number, ...parts: readonly Part[]): QuorumSystem {
  if (parts.some((part) => Array.isArray(part)))
    throw new InvalidOptionError('parts', parts, 'members and systems as separate arguments, as in or(...members)');
  checkNumber('threshold', threshold, { min: Math.min(1, parts.length), max: parts.length });
  const system = makeSystem(threshold, parts);
  return parts.length === 0 ? { ...system, isVacuous: true } : system;
}

/**
 * Creates a system in which a quorum must satisfy all parts (members or nested systems). Without parts, every set is a
 * quorum.
 */
export function and(...parts: readonly Part[]): QuorumSystem {
  return choose(parts.length, ...parts);
}

/**
 * Creates a system in which a quorum must satisfy at least one part (a member or a nested system).
 *
 * @throws InvalidOptionError if there are no parts
 */
export function or(...parts: readonly Part[]): QuorumSystem {
  if (parts.length === 0) throw new InvalidOptionError('parts', parts, 'at least one member or system');
  return choose(1, ...parts);
}

/**
 * Returns the system whose quorums are the sets that intersect every quorum of `system`. If you read with `system`,
 * this is the largest system that you can write with. O(parts).
 *
 * @throws InvalidOptionError for a system without members
 */
export function dual(system: QuorumSystem): QuorumSystem {
  const { threshold, parts, weights } = system;
  if (threshold === 0)
    throw new InvalidOptionError('system', 'and()', 'a system with at least one member: an empty system has no dual');
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const duals = parts.map((part) => (isSystem(part) ? dual(part) : part));
  return makeSystem(total - threshold + 1, duals, weights);
}

/** Formats a quorum system as a string: `and(a, choose(2, b, c, d))`. */
export function formatSystem(system: QuorumSystem): string {
  const { threshold, parts, weights } = system;
  const texts = parts.map((part) => (isSystem(part) ? formatSystem(part) : part));
  if (weights.some((weight) => weight !== 1)) {
    return `weighted(${threshold}, ${texts.map((text, i) => `${text}: ${weights[i]}`).join(', ')})`;
  }
  const list = texts.join(', ');
  if (threshold === parts.length) return `and(${list})`;
  return threshold === 1 ? `or(${list})` : `choose(${threshold}, ${list})`;
}
