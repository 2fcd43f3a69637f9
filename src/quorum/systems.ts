/**
 * Constructors for well-known quorum systems: weighted voting, grids, trees, walls, hierarchies and Byzantine systems.
 */
import { InvalidOptionError } from '../core/errors.ts';
import type { FixedMembers } from '../core/members.ts';
import type { NodeId } from '../core/node-id.ts';
import { checkList, checkNumber, checkRecord } from '../core/options.ts';
import { checkMembers, majoritySize } from './majority.ts';
import { and, choose, formatSystem, isSystem, makeSystem, or, type Part, type QuorumSystem } from './system.ts';

/** The largest sum of weights. */
const MAX_TOTAL_WEIGHT = 0x7fff_ffff;

/**
 * A quorum has more than half of the total weight, or at least `threshold` if that is given (Gifford 1979). Use it for
 * members of unequal strength or trust.
 *
 * @param weights - an object of weights by member, or pairs `[part, weight]`. Weights are whole numbers, 0 or more
 * @param threshold - the weight that a quorum needs. Default: more than half of the total weight
 * @throws InvalidOptionError
 */
export function weighted(
  weights: Readonly<Record<NodeId, number>> | readonly (readonly [Part, number])[],
  threshold?: number,
): QuorumSystem {
  const pairs: readonly (readonly [Part, number])[] = isPairs(weights)
    ? weights
    : checkRecord('weights', weights, 'an object of weights by member, or a list of pairs');
  let total = 0;
  for (const [part, weight] of pairs) {
    const name = isSystem(part) ? formatSystem(part) : part;
    total += checkNumber(`weight of ${name}`, weight, { min: 0, max: MAX_TOTAL_WEIGHT });
  }
  checkNumber('the sum of the weights', total, { min: 1, max: MAX_TOTAL_WEIGHT });
  const needed = checkNumber('threshold', threshold ?? Math.floor(total / 2) + 1, { min: 1, max: total });
  return makeSystem(
    needed,
    pairs.map(([part]) => part),
    pairs.map(([, weight]) => weight),
  );
}

function isPairs(weights: object): weights is readonly (readonly [Part, number])[] {
  return Array.isArray(weights);
}

/**
 * A quorum is a full row and a full column (Maekawa 1985; Cheung, Ammar and Ahamad 1992). Use it for small quorums
 * among many members: in a square of n members, a quorum has 2 sqrt(n) - 1 members. One failure in every row, or in
 * every column, leaves no quorum.
 *
 * @param rows - the rows of members, all of equal length
 * @throws InvalidOptionError
 */
export function grid(rows: readonly (readonly NodeId[])[]): QuorumSystem {
  const checked = checkGrid(rows);
  const columns = checked[0]!.map((_, i) => checked.map((row) => row[i]!));
  return and(or(...checked.map((row) => and(...row))), or(...columns.map((column) => and(...column))));
}

/** Validates the rows of a grid, and returns them. @throws InvalidOptionError */
export function checkGrid(rows: readonly (readonly NodeId[])[]): Rows {
  const checked = checkRows(rows);
  const uneven = checked.find((row) => row.length !== checked[0]!.length);
  if (uneven === undefined) return checked;
  throw new InvalidOptionError('rows', `[${uneven.join()}]`, 'rows of equal length');
}

type Rows = readonly (readonly NodeId[])[];

function checkRows(rows: Rows): Rows {
  const checked = rows.map((row) => checkList('row', row, 'members'));
  if (checked.length === 0 || checked.some((row) => row.length === 0)) {
    throw new InvalidOptionError(
      'rows',
      `${checked.length} rows`,
      'at least one row, with at least one member in each',
    );
  }
  checkMembers('rows', checked.flat());
  return checked;
}

/**
 * A quorum is a path from the root of a tree to a leaf (Agrawal and El Abbadi 1991). A failed member is replaced by one
 * path from each of its children. Quorums are very small while all members are up, but the root is then in all of them.
 *
 * @param members - in breadth-first order: the root, then its children, and so on
 * @param degree - how many children each member has. Default: 2
 * @throws InvalidOptionError
 */
export function tree(members: FixedMembers, degree = 2): QuorumSystem {
  const list = checkMembers('members', members);
  if (list.length === 0) throw new InvalidOptionError('members', members, 'at least one member');
  checkNumber('degree', degree, { min: 2 });
  const subtree = (root: number): Part => {
    const first = root * degree + 1;
    const children = list.slice(first, first + degree).map((_, i) => subtree(first + i));
    if (children.length === 0) return list[root]!;
    // Choose the weights so that a quorum is either the root and one child, or all children. A root with a single child
    // needs both itself and the child.
    const rootWeight = Math.max(1, children.length - 1);
    const parts: [Part, number][] = [[list[root]!, rootWeight], ...children.map((child): [Part, number] => [child, 1])];
    return weighted(parts, rootWeight + 1);
  };
  const whole = subtree(0);
  return isSystem(whole) ? whole : and(whole);
}

/**
 * A quorum is a full row and one member of each row below it (a crumbling wall; Peleg and Wool 1995). For small quorums
 * with high availability, begin with a row of one member and let the rows grow slowly.
 *
 * @param rows - the rows of members, from top to bottom
 * @throws InvalidOptionError
 */
export function wall(rows: readonly (readonly NodeId[])[]): QuorumSystem {
  const checked = checkRows(rows);
  return or(...checked.map((row, i) => and(...row, ...checked.slice(i + 1).map((below) => or(...below)))));
}

/**
 * Groups of weighted members, as in ZooKeeper. A quorum needs more than half of the groups, and more than half of the
 * weight in each of those. Groups of weight 0 do not count. Use it for several sites: with three sites of three
 * members, four of the nine can decide, and the system survives the loss of one site.
 *
 * @param groups - for each group, its members or the weight of each member
 * @throws InvalidOptionError
 */
export function hierarchical(groups: readonly (readonly NodeId[] | Readonly<Record<NodeId, number>>)[]): QuorumSystem {
  const pairs = groups.map((group) =>
    isList(group)
      ? group.map((id) => [id, 1] as const)
      : checkRecord('group', group, 'a list, or an object of weights'),
  );
  const members = pairs.flatMap((group) => group.map(([id]) => id));
  checkMembers('groups', members);
  // Groups whose members all have weight 0 do not vote. The weights are validated later, by `weighted`.
  const voting = pairs.filter((group) => group.some(([, weight]) => weight !== 0));
  if (voting.length === 0)
    throw new InvalidOptionError('groups', `${pairs.length} groups`, 'at least one group with a weight above 0');
  return choose(majoritySize(voting.length), ...voting.map((group) => weighted(group)));
}

function isList(group: readonly NodeId[] | Readonly<Record<NodeId, number>>): group is readonly NodeId[] {
  return Array.isArray(group);
}

/**
 * A quorum contains a quorum of each system. Use it while one group of members takes over from another (joint
 * consensus; Raft, section 6). Systems without members are ignored.
 */
export function joint(...systems: readonly QuorumSystem[]): QuorumSystem {
  return and(...systems);
}

/**
 * A Byzantine dissemination system (Malkhi and Reiter 1998): any two quorums share at least one member that is honest,
 * which is enough for signed data. Needs more than 3 times `faults` members.
 *
 * @param faults - how many members may be faulty or lie
 * @throws InvalidOptionError
 */
export function dissemination(members: FixedMembers, faults: number): QuorumSystem {
  return byzantine(members, faults, 3);
}

/**
 * A Byzantine masking system (Malkhi and Reiter 1998): any two quorums share more than `faults` honest members, so even
 * unsigned data can be trusted. Needs more than 4 times `faults` members.
 *
 * @param faults - how many members may be faulty or lie
 * @throws InvalidOptionError
 */
export function masking(members: FixedMembers, faults: number): QuorumSystem {
  return byzantine(members, faults, 4);
}

/** A threshold system in which any two quorums share at least `(factor - 2) * faults + 1` members. */
function byzantine(members: FixedMembers, faults: number, factor: number): QuorumSystem {
  const list = checkMembers('members', members);
  checkNumber('faults', faults, { min: 0 });
  const needed = factor * faults + 1;
  if (list.length < needed) {
    const remedy = `at least ${needed} members to tolerate ${faults} faulty ones`;
    throw new InvalidOptionError('members', `a list of ${list.length}`, remedy);
  }
  return makeSystem(Math.ceil((list.length + (factor - 2) * faults + 1) / 2), list);
}
