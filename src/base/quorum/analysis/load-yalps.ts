import type { solve } from 'yalps';
import { loadOptional } from '../../core/optional-package.js';

/** The package `yalps`, as far as it is used. */
export interface Yalps {
  readonly solve: typeof solve;
}

/**
 * Loads the package `yalps`, an optional peer: only those who look for optimal strategies install it.
 *
 * @throws QuorateError with code `missing-package`
 */
export function loadYalps(): Promise<Yalps> {
  return loadOptional('yalps', 'an optimal strategy', () => import('yalps'));
}
