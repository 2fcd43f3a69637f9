import type { solve } from 'yalps';
import { exportsOf, missingPackageError } from '../../core/optional-package.ts';

/** The subset of `yalps` that this library uses. */
export interface Yalps {
  readonly solve: typeof solve;
}

/**
 * Loads `yalps`, an optional peer dependency that only optimal strategies need.
 *
 * @throws QuorateError with code `missing-package`
 */
export async function loadYalps(): Promise<Yalps> {
  try {
    return exportsOf(await import('yalps'));
  } catch (cause) {
    throw missingPackageError('yalps', 'an optimal strategy', cause);
  }
}
