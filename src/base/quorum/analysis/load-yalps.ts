import type { solve } from 'yalps';
import { exportsOf, notLoaded } from '../../core/optional-package.js';

/** The package `yalps`, as far as it is used. */
export interface Yalps {
  readonly solve: typeof solve;
}

/**
 * Loads the package `yalps`, an optional peer: only those who look for optimal strategies install it.
 *
 * @throws QuorateError with code `missing-package`
 */
export async function loadYalps(): Promise<Yalps> {
  try {
    return exportsOf(await import('yalps'));
  } catch (cause) {
    throw notLoaded('yalps', 'an optimal strategy', cause);
  }
}
