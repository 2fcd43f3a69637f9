import { PAGE_BYTES } from '../../../../src/services/coordination/embedded/pages.ts';

/** Two of these values, with one-letter keys, fill a page. */
export const HALF_PAGE = 'x'.repeat(PAGE_BYTES / 2 - 101);
