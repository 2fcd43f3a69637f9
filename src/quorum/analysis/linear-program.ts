/**
 * Solves the linear programs behind optimal quorum strategies, and verifies the solver's results against rounding
 * errors. A column is a variable, and a row is a constraint. In the solver's model, constraints are keyed by their
 * index, and the key -1 is the objective.
 */
import { QuorateError } from '../../core/errors.ts';
import { loadYalps, type Yalps } from './load-yalps.ts';

/**
 * The magnitudes below which the solver treats a number as zero. They are tried in turn until a result is verified. If
 * the value is too small, the solver pivots on rounding errors; if it is too large, the solver stops early.
 */
const PRECISIONS = [1e-9, 1e-8, 1e-10, 1e-7];
const MAX_PIVOTS = 100_000;

/**
 * The accepted error when a solution is verified, both in its constraints and in its relative cost. The looser value is
 * a fallback for rare, badly scaled problems, whose members differ by factors of thousands.
 */
const TOLERANCES = [2e-7, 1e-5];
const ATTEMPTS = TOLERANCES.flatMap((tolerance) => PRECISIONS.map((precision) => ({ precision, tolerance })));

/** A non-negative variable of the linear program. */
export interface Column {
  /** The variable's coefficient in the objective; never negative. */
  readonly cost: number;
  /** The variable's coefficient in each row in which it appears. */
  readonly coefficients: readonly Coefficient[];
  /** An upper bound on the variable, used if its cost is 0. */
  readonly atMost: number;
}

type Coefficient = readonly [row: number, value: number];

/**
 * A constraint: the weighted sum of the columns must be at most `max`, or exactly one. The columns of an equality row
 * have no negative coefficients in any row, so a larger sum could only cost more.
 */
export type Row = { readonly max: number } | { readonly equal: 1 };

interface Program {
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
}

/**
 * Returns the column values that minimize the cost, or null if the program is infeasible. Uses the dense simplex solver
 * of `yalps`. Rounding errors make about one result in a thousand wrong, so each result is verified: its cost must
 * match the lower bound from the dual program.
 *
 * @throws QuorateError with code `missing-package`; with code `quorums-too-complex` if no result can be verified
 */
export async function minimizeCost(columns: readonly Column[], rows: readonly Row[]): Promise<number[] | null> {
  const yalps = await loadYalps();
  const program = { columns, rows };
  let best: { readonly values: number[]; readonly cost: number } | null = null;
  let bound = -Infinity;
  let infeasibleCount = 0;
  for (const { precision, tolerance } of ATTEMPTS) {
    const values = solvePrimal(yalps, program, precision);
    // A rounding error can make a program look infeasible, so wait until a second attempt agrees.
    if (values === null && best === null && ++infeasibleCount === 2) return null;
    if (values !== null && isFeasible(program, values, tolerance)) {
      const cost = columns.reduce((sum, column, i) => sum + column.cost * values[i]!, 0);
      if (best === null || cost < best.cost) best = { values, cost };
    }
    if (best === null) continue;
    bound = Math.max(bound, dualBound(yalps, program, precision, best.cost));
    if (best.cost - bound <= tolerance * Math.max(best.cost, 1e-3)) return best.values;
  }
  const remedy = 'use fewer members, or make their capacities more similar';
  throw new QuorateError('quorums-too-complex', `the best strategy was not found; ${remedy}`);
}

/**
 * Runs the simplex solver once on the original (primal) program.
 *
 * @returns the column values, or null if the solver reports that the program is infeasible. The values are unverified,
 *   and arbitrary if the solver gave up
 */
function solvePrimal({ solve }: Yalps, { columns, rows }: Program, precision: number): number[] | null {
  const { status, variables } = solve<number, number>(
    {
      direction: 'minimize',
      objective: -1,
      constraints: rows.map((row, i) => [i, row]),
      variables: columns.map(({ cost, coefficients }, i) => [i, [[-1, cost], ...coefficients]]),
    },
    { precision, maxPivots: MAX_PIVOTS },
  );
  if (status === 'infeasible') return null;
  const values = columns.map(() => 0);
  for (const [i, value] of variables) values[i] = Math.max(0, value);
  return values;
}

function isFeasible({ columns, rows }: Program, values: readonly number[], tolerance: number): boolean {
  const sums = rows.map(() => 0);
  // Rounding errors grow with a row's terms, which are large where a member has little capacity.
  const largestTerms = rows.map(() => 0);
  for (const [i, { coefficients }] of columns.entries()) {
    for (const [row, value] of coefficients) {
      const term = value * values[i]!;
      sums[row]! += term;
      largestTerms[row] = Math.max(largestTerms[row]!, term);
    }
  }
  return rows.every((row, i) => {
    if ('equal' in row) return Math.abs(sums[i]! - row.equal) <= tolerance;
    return sums[i]! - row.max <= tolerance * Math.max(1, row.max, largestTerms[i]!);
  });
}

/**
 * Solves the dual program to get a lower bound on the optimal cost, or -Infinity. By weak duality, any dual solution (a
 * price per row) gives such a bound if it meets the dual constraints. Rounding may violate them slightly, so the
 * worst-case effect of the violations, on solutions that cost at most `cost`, is subtracted.
 */
function dualBound({ solve }: Yalps, { columns, rows }: Program, precision: number, cost: number): number {
  // The price of a `max` row is never positive, but solver variables are never negative, so flip its sign.
  const sign = rows.map((row) => ('equal' in row ? 1 : -1));
  const limits = rows.map((row) => ('equal' in row ? row.equal : row.max));
  const entries: [number, number][][] = rows.map((_, row) => [[-1, sign[row]! * limits[row]!]]);
  for (const [i, { coefficients }] of columns.entries()) {
    for (const [row, value] of coefficients) entries[row]!.push([i, sign[row]! * value]);
  }
  const { variables } = solve<number, number>(
    {
      direction: 'maximize',
      objective: -1,
      constraints: columns.map((column, i) => [i, { max: column.cost }]),
      variables: entries.map((coefficients, row) => [row, coefficients]),
    },
    { precision, maxPivots: MAX_PIVOTS },
  );
  const price = rows.map(() => 0);
  for (const [row, value] of variables) price[row] = sign[row]! * Math.max(0, value);
  const dualValue = limits.reduce((sum, limit, row) => sum + price[row]! * limit, 0);
  return dualValue - maxShortfall({ columns, rows }, price, cost);
}

/**
 * The most by which violated dual constraints can inflate the lower bound, for solutions that cost at most `cost`. A
 * column's shortfall is the amount by which its coefficients, weighted by the row prices, exceed its cost.
 */
function maxShortfall({ columns, rows }: Program, price: readonly number[], cost: number): number {
  const maxByRow = rows.map(() => 0);
  let total = 0;
  for (const column of columns) {
    const dualValue = column.coefficients.reduce((sum, [row, value]) => sum + price[row]! * value, 0);
    const shortfall = dualValue - column.cost;
    if (shortfall <= 0) continue;
    // The columns of an equality row sum to 1, so only their largest shortfall counts. Other columns are bounded by
    // their cost or by `atMost`.
    const equality = column.coefficients.find(([row]) => 'equal' in rows[row]!);
    if (equality !== undefined) maxByRow[equality[0]] = Math.max(maxByRow[equality[0]]!, shortfall);
    else total += shortfall * (column.cost > 0 ? cost / column.cost : column.atMost);
  }
  return maxByRow.reduce((sum, value) => sum + value, total);
}
